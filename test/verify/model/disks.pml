/*
 * Spin model of what the disks of a bucket's copies are good for: processes and disks are lost, processes come back with what was synced, and the map decides
 * what that may count for (src/core/cluster/map/returning-members.ts, member-loss.ts; the rules R1, R3, R5, R8 with --fsync always). protocol.pml and handoff.pml have
 * processes that lose everything with their memory, and how messages may cross; here a message takes no time.
 *
 * STATES. A copy is a sequence of at most three changes (two bits each, from the lowest; a change is a number, its seq the place where it stands) and the epoch of its
 * position: in memory (`mem`, `at`) and on disk (`disk`, `diskAt`). The map's line of the bucket is `epoch`, `master`, `inSync`, and of its members those that it takes
 * for `down`, and those that are `back` with their disk while it is not decided who goes on. `alive` is the truth. `owes[i]`: changes of which the master believes that
 * the disk of copy i does not have them; a link to a new process begins with none.
 *
 * `began[e]` is the seq with which epoch e began. A copy that is not in sync is given records from its position on if that lies on the master's own
 * history, else an image. So is a data log (-DLOG), whose disk is never lost here.
 *
 * ABSTRACTED. Raft is an order of entries. Whoever is dead is silent at once, and the leader declares all who are silent in one entry; or later. What must happen early to
 * do harm happens at once (`settle`): a change is acknowledged, or seen by a client, as soon as the master believes that it may be.
 *
 * CHECKED after every step: who serves has everything that a client was told; a bucket is lost only with the disks of all who had it when the last copy
 * in memory died; a log that is where its master is holds the same.
 *
 * RUN:
 *   spin -a FLAGS disks.pml && gcc -O2 -w -DSAFETY -o pan pan.c && ./pan -m200000
 *   FLAGS                        what there is                                    states  time  memory
 *   -DMAXW=3 -DMAXC=4            two copies, four power cuts                   1,431,395   5 s  240 MB
 *   -DMAXW=3 -DLOG               ... three, and a data log                     1,563,301   5 s  250 MB
 *   -DN=3                        three copies, three power cuts                2,470,797  13 s  330 MB
 * with one disk lost; errors: 0. Times are of one core that others use as well. GOAL_* are what must be reached, or nothing is proved.
 *
 * PLANTED BUGS, one for each line that guards something:
 *   BUG_EARLYACK    a change is acknowledged before it is on the disks
 *   BUG_EARLYREAD   a new master lets clients see what is in the copies' memory, before it is on their disks
 *   BUG_KEEPSEAT    who comes back before anybody noticed stays in sync, though a copy in memory has had more since
 *   BUG_DEADHEIR    others that are silent count as up when the first one is back, and inherit
 *   BUG_ONEEPOCH    the second life of a master goes on in the epoch of the first
 *   BUG_TAIL        records are given from any position on, also from one that is not on the master's history
 *   BUG_OUTSIDER    who was out of the in-sync set may go on with the bucket if it is back first
 *   BUG_EARLYJOIN   a new copy is in sync before its disk has it
 */
#ifndef N
#define N 2
#endif
#ifndef MAXW
#define MAXW 2 /* changes, at most 3 */
#endif
#ifndef MAXC
#define MAXC 3 /* power cuts of a node */
#endif
#ifndef MAXD
#define MAXD 1 /* disks that are lost */
#endif
#ifndef MAXE
#define MAXE 6 /* epochs */
#endif
#define NOBODY 7
#define ALL ((1 << N) - 1)
#define B(x) (1 << (x))

/* ---- sequences of changes */

#define CHANGE(c, seq) (((c) >> (2 * (seq))) & 3)
#define LEN(c) ((CHANGE(c, 0) != 0) + (CHANGE(c, 1) != 0) + (CHANGE(c, 2) != 0))
/* As a set: a bit for each. */
#define SET(c) (((1 << CHANGE(c, 0)) | (1 << CHANGE(c, 1)) | (1 << CHANGE(c, 2))) >> 1)
/* What `own` becomes when the records behind its end are added. */
#define FOLLOWED(own, c) ((own) | ((c) & ~((1 << (2 * LEN(own))) - 1)))

/* ---- the agreed map */

byte epoch = 1, master = 0, inSync = ALL, down = 0, back = 0;

/* ---- the nodes */

byte alive = ALL, serving = 1;
byte mem[N], at[N], disk[N], diskAt[N], owes[N], began[MAXE + 2];
/* Nodes whose disk has a whole copy, and those that follow the master without being in sync. */
byte whole = ALL, following = 0;
byte writes = 0, cuts = 0, wipes = 0;

/* What clients were told. */
byte told = 0;
/* Who had the bucket when a copy of it was in memory for the last time, and still has a disk. */
byte keepers = ALL;
#ifdef LOG
byte log = 0, logAt = 1;
#endif

/* scratch, 0 between steps */
hidden byte j, others, successor;

#define RUNS(i) ((alive & B(i)) != 0)
#define UP(i) (RUNS(i) && !(down & B(i)))
#define MASTERS(i) (master == (i) && serving && UP(i))
/* Copies compare where they are, not what they hold. */
#define IS_WHERE(i, k) (at[i] == at[k] && LEN(mem[i]) == LEN(mem[k]))
#ifdef BUG_EARLYJOIN
#define IS_ON_DISK(i) true
#else
#define IS_ON_DISK(i) ((whole & B(i)) && disk[i] == mem[i] && diskAt[i] == at[i])
#endif
#define FIRST(set) (((set) & 1) -> 0 : (((set) & 2) -> 1 : 2))
/* No later epoch began before it. */
#define IS_PAST(e, seq, k) ((k) <= (e) || (k) > epoch || (seq) <= began[k])
#ifdef BUG_TAIL
#define ON_HISTORY(e, seq) true
#else
#define ON_HISTORY(e, seq) (IS_PAST(e, seq, 2) && IS_PAST(e, seq, 3) && IS_PAST(e, seq, 4) && IS_PAST(e, seq, 5) && IS_PAST(e, seq, 6))
#endif

#ifdef GOAL_RETURN
#define GOAL assert(!(hasFallen && told && inSync == ALL))
#else
#ifdef GOAL_GOON
#define GOAL assert(!(told && hasGoneOn && inSync == ALL))
#else
#define GOAL skip
#endif
#endif
/* No copy was in memory for a while; a copy was given records from its position on. */
bool hasFallen = false, hasGoneOn = false;

/* ---- what follows from a step at once */

inline settle() {
  if
  :: inSync & alive & ~down -> keepers = inSync & (alive | whole)
  :: else
  fi;
  if
  :: master != NOBODY && serving && UP(master) ->
    others = 0;
    j = 0;
    do
    :: j < N -> if :: inSync & B(j) -> others = others | owes[j] :: else fi; j++
    :: else -> break
    od;
    told = told | (SET(mem[master]) & ~others);
    assert((told & ~SET(mem[master])) == 0);
    others = 0; j = 0
  :: else
  fi;
  assert(inSync != 0 || keepers == 0);
  GOAL
}

/* As removeCopy of member-loss.ts. */
inline removeCopies(i, isGone) {
  others = inSync & ~B(i);
  if
  :: (inSync & B(i)) && ((others & ~down) || isGone) ->
    inSync = others;
    if
    :: master == i ->
      epoch++;
      began[epoch] = 3;
      serving = 0;
      master = ((others & ~down) -> FIRST(others & ~down) : (others -> FIRST(others) : NOBODY))
    :: else
    fi
  :: else
  fi;
  others = 0
}

/* All who are silent, in one entry. */
inline declare() {
  down = down | (ALL & ~alive);
  back = back & alive;
  successor = 0;
  do
  :: successor < N -> if :: !RUNS(successor) -> removeCopies(successor, false) :: else fi; successor++
  :: else -> break
  od;
  successor = 0
}

/* ---- what happens */

proctype Node(byte i) {
end:
  do
  /* a client changes something */
  :: atomic {
      MASTERS(i) && writes < MAXW ->
      writes++;
      mem[i] = mem[i] | (writes << (2 * LEN(mem[i])));
      at[i] = epoch;
#ifndef BUG_EARLYACK
      j = 0;
      do
      :: j < N -> if :: inSync & B(j) -> owes[j] = owes[j] | B(writes - 1) :: else fi; j++
      :: else -> break
      od;
      j = 0;
#endif
      settle()
    }
  /* a copy executes the master's records */
  :: atomic {
      master != i && master != NOBODY && UP(i) && MASTERS(master) && ((inSync | following) & B(i)) && LEN(mem[i]) < LEN(mem[master]) ->
      mem[i] = FOLLOWED(mem[i], mem[master]);
      at[i] = epoch
    }
  /* its disk has what its memory has */
  :: atomic {
      RUNS(i) && (disk[i] != mem[i] || diskAt[i] != at[i] || !(whole & B(i))) && ((inSync | following) & B(i)) ->
      disk[i] = mem[i];
      diskAt[i] = at[i];
      whole = whole | B(i);
      owes[i] = owes[i] & ~SET(disk[i]);
      settle()
    }
  /* the power goes */
  :: atomic {
      RUNS(i) && cuts < MAXC ->
      cuts++;
      alive = alive & ~B(i);
      following = following & ~B(i);
      mem[i] = 0; at[i] = 0;
#ifdef GOAL_RETURN
      if :: (inSync & alive) == 0 && told -> hasFallen = true :: else fi;
#endif
      if :: master == i -> serving = 0; following = 0 :: else fi
    }
  /* ... and the disk with it */
  :: atomic {
      !RUNS(i) && wipes < MAXD && (whole & B(i)) ->
      wipes++;
      whole = whole & ~B(i);
      disk[i] = 0; diskAt[i] = 0;
      keepers = keepers & ~B(i)
    }
  /* a new process asks to be let in */
  :: atomic {
      !RUNS(i) && epoch + 2 <= MAXE ->
#if !defined(BUG_DEADHEIR) && !defined(BUG_KEEPSEAT)
      declare();
#endif
      alive = alive | B(i);
      mem[i] = disk[i]; at[i] = diskAt[i];
      owes[i] = 0;
#ifdef BUG_OUTSIDER
      if :: (whole & B(i)) && (inSync & ~down) == 0 -> inSync = inSync | B(i) :: else fi;
#endif
#ifdef BUG_KEEPSEAT
      if
      :: (whole & B(i)) && (inSync & B(i)) && (inSync & ~down & ~B(i)) -> down = down & ~B(i)
      :: else ->
#endif
      down = down | B(i);
      removeCopies(i, !(whole & B(i)));
      if
      :: inSync & B(i) -> back = back | B(i)
      :: else -> down = down & ~B(i); back = back & ~B(i)
      fi;
#ifdef BUG_KEEPSEAT
      fi;
#endif
      settle()
    }
  /* a copy is given to who has none */
  :: atomic {
      UP(i) && master != NOBODY && MASTERS(master) && !((inSync | following) & B(i)) ->
      if
      :: (whole & B(i)) && ON_HISTORY(at[i], LEN(mem[i])) ->
        mem[i] = FOLLOWED(mem[i], mem[master]);
#ifdef GOAL_GOON
        hasGoneOn = hasGoneOn || (LEN(mem[i]) > 1 && disk[i] != 0 && disk[i] != mem[i]);
#endif
      :: else -> mem[i] = mem[master]; whole = whole & ~B(i)
      fi;
      at[i] = epoch;
      following = following | B(i)
    }
  /* ... and counts when it has everything */
  :: atomic {
      (following & B(i)) && master != NOBODY && MASTERS(master) && IS_WHERE(i, master) && IS_ON_DISK(i) ->
      following = following & ~B(i);
      inSync = inSync | B(i);
      settle()
    }
  od
}

proctype Leader() {
end:
  do
  :: atomic { (ALL & ~alive & ~down) && epoch < MAXE -> declare(); settle() }
  /* nobody has it in memory: the furthest of those that are back goes on, and the others are out (`recovered`) */
  :: atomic {
      (inSync & back & alive) && (inSync & ~down) == 0 && epoch < MAXE ->
      successor = FIRST(inSync & back & alive);
      j = successor + 1;
      do
      :: j < N ->
        if
        :: (inSync & back & alive & B(j)) && (at[j] > at[successor] || (at[j] == at[successor] && LEN(mem[j]) > LEN(mem[successor]))) -> successor = j
        :: else
        fi;
        j++
      :: else -> break
      od;
      j = 0;
      inSync = inSync & back & alive;
      down = down & ~(back & alive);
      back = 0;
      master = successor;
      successor = 0;
      serving = 0;
#ifndef BUG_ONEEPOCH
      epoch++;
      began[epoch] = 3;
#endif
      settle()
    }
  /* the others agree with a new master, or are taken out */
  :: atomic {
      master != NOBODY && !serving && UP(master) && (inSync & (~alive | down)) == 0 ->
      j = 0;
      do
      :: j < N -> if :: (inSync & B(j)) && !IS_WHERE(j, master) -> inSync = inSync & ~B(j) :: else fi; j++
      :: else -> break
      od;
      j = 0;
      do
      :: j < N ->
        if
        :: inSync & B(j) ->
          at[j] = epoch;
#ifdef BUG_EARLYREAD
          owes[j] = 0
#else
          owes[j] = SET(mem[j]) & ~SET(disk[j])
#endif
        :: else
        fi;
        j++
      :: else -> break
      od;
      j = 0;
      began[epoch] = LEN(mem[master]);
      serving = 1;
      settle()
    }
#ifdef LOG
  /* the data log is given what it lacks */
  :: atomic {
      master != NOBODY && MASTERS(master) && (log != mem[master] || logAt != epoch) ->
      if
      :: ON_HISTORY(logAt, LEN(log)) -> log = FOLLOWED(log, mem[master])
      :: else -> log = mem[master]
      fi;
      logAt = epoch;
      assert(log == mem[master])
    }
#endif
  od
}

init {
  atomic {
    at[0] = 1; diskAt[0] = 1;
#if N > 1
    at[1] = 1; diskAt[1] = 1;
#endif
#if N > 2
    at[2] = 1; diskAt[2] = 1;
#endif
    run Node(0);
#if N > 1
    run Node(1);
#endif
#if N > 2
    run Node(2);
#endif
    run Leader()
  }
}
