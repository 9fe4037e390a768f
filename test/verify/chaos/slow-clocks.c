/*
 * A library for LD_PRELOAD that slows all clocks and timeouts of Node.js by KV_CHAOS_SLOW. To the process, the machine
 * is then so many times faster. The wall clocks of all processes start together at KV_CHAOS_SINCE, in Unix seconds.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <unistd.h>

#define SECOND 1000000000LL
/* Declares `real`, the function that this one replaces. */
#define REAL(name) static __typeof__(name) *real; if (!real) real = find(#name)

static long double factor;
static long long since;

static void *find(const char *name) {
  factor = atof(getenv("KV_CHAOS_SLOW"));
  since = atoll(getenv("KV_CHAOS_SINCE")) * SECOND;
  return dlsym(RTLD_NEXT, name);
}

/* A time of the wall clock is far larger than one of any other clock. */
static struct timespec scaled(const struct timespec *time, long double times) {
  long long ns = time->tv_sec * SECOND + time->tv_nsec;
  long long origin = ns > since / 2 ? since : 0;
  ns = origin + (long long)((ns - origin) * times);
  return (struct timespec){ns / SECOND, ns % SECOND};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  REAL(clock_gettime);
  int result = real(clock, time);
  if (result == 0) *time = scaled(time, 1 / factor);
  return result;
}

int gettimeofday(struct timeval *value, void *zone) {
  struct timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  TIMESPEC_TO_TIMEVAL(value, &time);
  return 0;
}

int epoll_pwait(int fd, struct epoll_event *events, int count, int ms, const sigset_t *signals) {
  REAL(epoll_pwait);
  /* Round up: a process that wakes before its timer is due only has to wait again. */
  return real(fd, events, count, ms > 0 && ms < INT_MAX / factor - 1 ? (int)(ms * factor + 0.999) : ms, signals);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until) {
  REAL(pthread_cond_timedwait);
  struct timespec later = scaled(until, factor);
  return real(condition, mutex, &later);
}

/* The tester reads from a schedstat file how long a process has waited for a processor. */
static int scaledSchedstat(int fd) {
  long long ran = 0, waited = 0, slices = 0;
  FILE *file = fdopen(fd, "r");
  int count = fscanf(file, "%lld %lld %lld", &ran, &waited, &slices);
  fclose(file);
  if (count != 3) return errno = ESRCH, -1;
  int copy = memfd_create("schedstat", MFD_CLOEXEC);
  dprintf(copy, "%.0Lf %.0Lf %lld\n", ran / factor, waited / factor, slices);
  lseek(copy, 0, SEEK_SET);
  return copy;
}

int open64(const char *path, int flags, mode_t mode) {
  REAL(open64);
  /* Node.js then takes the uptime from clock_gettime. With the real one, a node would think that its machine sleeps. */
  if (strcmp(path, "/proc/uptime") == 0) return errno = ENOENT, -1;
  int fd = real(path, flags, mode);
  return fd >= 0 && strstr(path, "/schedstat") ? scaledSchedstat(fd) : fd;
}
