/**
 * The Helm chart and the plain manifest: a real API server accepts them, and their containers run as processes.
 *
 * @module-tag release
 */
import {readdirSync, readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {kv} from '../cli/kv-command.ts'
import {Authority} from '../support/certificates.ts'
import {run, type Finished} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {waitFor} from '../support/wait.ts'
import {https, lineOf, parseYaml, startApiServer, type Resource} from './kubernetes.ts'
import {DEPLOY, deployed, Machines} from './start-lines.ts'
import {callOnce} from '../support/raw-connection.ts'

const CHART = `${DEPLOY}/helm`
const ZONE_LABEL = 'topology.kubernetes.io/zone'
const EVERYTHING = [
  ...['tls.secretName=tls', 'users.secretName=users', 'sentinel.enabled=true', 'sentinel.masterName=shop'],
  ...['backup.enabled=true', 'backup.keep=2', 'config=slowlog-max-len 7', 'storage.className=fast'],
  ...['proxy.enabled=true', 'proxy.tlsSecretName=proxy-tls', 'proxy.onUnknownOutcome=close'],
  ...['dataLog.enabled=true', 'dataLog.ack=sync', 'dataLog.keepBytes=40gb'],
].join()
const AUTH = {'secret/kv': {password: 'the password', secret: 'the secret'}}
const PODS = ['kv-0', 'kv-1', 'kv-2']

async function helm(...args: string[]): Promise<string> {
  const {exit, stdout, stderr} = await run('helm', args, {env: {KUBECONFIG: '/dev/null'}})
  if (exit !== 0) throw new Error(stdout + stderr)
  return stdout
}

async function render(values = 'nodes=3'): Promise<Resource[]> {
  return parseYaml(await helm('template', 'kv', CHART, '--namespace', 'shop', '--set', values))
}

function ofKind(resources: readonly Resource[], kind: string, isOfLog = false): Resource {
  return resources.find((one) => one.kind === kind && one.metadata.name.endsWith('-log') === isOfLog)!
}

test('an API server accepts all objects, and a pod reads its zone from it', async () => {
  const certificate = new Authority().node()
  const everything = `${EVERYTHING},zones.label=${ZONE_LABEL}`
  const [api, zoned, ...others] = await Promise.all([
    startApiServer(certificate),
    render(everything),
    render(),
    render('proxy.enabled=true'),
    parseYaml(deployed('kubernetes.yaml')),
    parseYaml(deployed('proxy-sidecar.yaml')),
  ])
  await helm('lint', '--strict', CHART, '--set', everything)
  const create = async (resource: object, query?: string): Promise<void> => {
    const {status, text} = await api.create('shop', resource as never, query)
    expect(status, text).toBe(201)
  }
  const labels = {'pod-security.kubernetes.io/enforce': 'restricted'}
  await create({apiVersion: 'v1', kind: 'Namespace', metadata: {name: 'shop', labels}})
  for (const resource of [zoned, ...others].flat()) await create(resource, 'dryRun=All')
  // A StatefulSet's pods are checked only when they are created.
  const [nodes, backups] = [ofKind(zoned, 'StatefulSet').spec, ofKind(zoned, 'CronJob').spec.jobTemplate.spec]
  const beside = [ofKind(zoned, 'Deployment'), ofKind(zoned, 'StatefulSet', true)].map(({spec}) => spec.template)
  for (const {metadata, spec} of [nodes.template, backups.template, ...beside]) {
    const volumes = [...spec.volumes, {name: 'data', emptyDir: {}}]
    await create(
      {apiVersion: 'v1', kind: 'Pod', metadata: {...metadata, name: 'p'}, spec: {...spec, volumes}},
      'dryRun=All',
    )
  }

  for (const kind of ['ServiceAccount', 'ClusterRole', 'ClusterRoleBinding']) await create(ofKind(zoned, kind))
  await create({apiVersion: 'v1', kind: 'Node', metadata: {name: 'machine', labels: {[ZONE_LABEL]: 'north'}}})
  const pod = nodes.template.spec
  const contents = {'config/kv': ofKind(zoned, 'ConfigMap').data!}
  const line = lineOf(pod, pod.initContainers![0]!, contents, {'spec.nodeName': 'machine'})
  const projected = {
    '/etc/kv/api/token': await api.tokenOf('shop', 'kv'),
    '/etc/kv/api/ca.crt': readFileSync(certificate.ca, 'utf8'),
  }
  const machines = await Machines.named([])
  const {args, env} = machines.place('pod', {...line, files: {...line.files, ...projected}})
  const service = {KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(api.port)}
  expect(await run(process.execPath, args.slice(1), {env: {...env, ...service}})).toMatchObject({exit: 0})
  expect(readFileSync(machines.pathOn('pod', '/etc/kv/zone/zone.conf'), 'utf8')).toBe('zone north\n')
  expect(contents['config/kv']['kv.conf']).toContain('\ninclude /etc/kv/zone/zone.conf\n')
})

test("the chart's pods form a cluster with TLS, users and Sentinel, its log node logs it, and its job backs it up", async () => {
  const resources = await render(EVERYTHING)
  const {ca, cert, key} = new Authority().node()
  const [caText, certText, keyText] = [ca, cert, key].map((path) => readFileSync(path, 'utf8')) as [
    string,
    string,
    string,
  ]
  const contents = {
    ...AUTH,
    'config/kv': ofKind(resources, 'ConfigMap').data!,
    'secret/tls': {'ca.crt': caText, 'tls.crt': certText, 'tls.key': keyText},
    'secret/users': {'users.acl': 'user app on >of-app ~* +@all'},
  }
  const pod = ofKind(resources, 'StatefulSet').spec.template.spec
  const container = pod.containers[0]!
  const machines = await Machines.named(PODS.map((name) => `${name}.kv-nodes.shop.svc.cluster.local`))
  const nodes = await machines.start(
    PODS.map((name) => lineOf(pod, container, contents, {'metadata.name': name, 'spec.nodeName': `of-${name}`})),
  )
  const {values, env, standalonePort, sentinelPort} = nodes[1]!
  expect(values).toMatchObject({zone: 'of-kv-1', 'max-memory': '60%', 'slowlog-max-len': '7', 'tls-only': 'yes'})
  expect(values['on-stop']).toBe('restart')
  const flagOf = (name: string): string => (name === 'cluster' ? 'port' : `${name}-port`)
  for (const {name, containerPort} of container.ports)
    expect(values[flagOf(name)] ?? Number(values['port']) + 10_000).toSatisfy((port) => Number(port) === containerPort)
  for (const {httpGet} of [container.livenessProbe, container.readinessProbe]) {
    const url = `${httpGet.scheme}://127.0.0.1:${nodes[1]!.adminPort}${httpGet.path}`
    await waitFor(url, async () => (await https(url, ca)).status === 200, {timeoutMs: 60_000, intervalMs: 200})
  }

  const asApp = {...env, KV_NODE: `rediss://app@127.0.0.1:${standalonePort}/0`, KV_PASSWORD: 'of-app'}
  expect(await kv(['exec', 'SET', 'a', '1'], {env: asApp})).toMatchObject({exit: 0})
  const master = await kv(['exec', '-n', `127.0.0.1:${sentinelPort}`, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'shop'], {
    env,
  })
  expect(master.stdout, master.stderr).toContain('127.0.0.1')

  const logPod = ofKind(resources, 'StatefulSet', true).spec.template.spec
  const logLine = lineOf(logPod, logPod.containers[0]!, contents, {'metadata.name': 'kv-log-0'})
  await machines.startLog(logLine)
  const inLogPod = {env: machines.place('log', logLine).env}
  expect(await kv(['cluster', 'check', '--wait'], inLogPod)).toMatchObject({exit: 0})
  expect((await kv(['keys', machines.pathOn('log', '/data/log')], inLogPod)).stdout).toContain('1 key')

  const job = ofKind(resources, 'CronJob').spec.jobTemplate.spec.template.spec
  const line = lineOf(job, job.containers[0]!, contents, {})
  const old = {
    '/backups/kv-20200101T000000Z.backup': '',
    '/backups/kv-20210101T000000Z.backup': '',
    '/backups/other': '',
  }
  const backup = machines.place('job', {...line, files: {...line.files, ...old}})
  const done = await run(backup.args[0]!, backup.args.slice(1), {
    env: {...backup.env, PATH: `${REPO_ROOT}bin:${process.env['PATH']}`},
  })
  expect(done.stdout, done.stderr).toContain('1 key')
  const kept = readdirSync(machines.pathOn('job', '/backups')).sort()
  expect(kept).toEqual(['kv-20210101T000000Z.backup', expect.stringMatching(/^kv-\d{8}T\d{6}Z\.backup$/), 'other'])
})

test('the chart spreads a database only if it is named, also database 0', async () => {
  const configOf = async (values: string): Promise<string> =>
    ofKind(await render(values), 'ConfigMap').data!['kv.conf']!
  expect(await configOf('spreadDatabase=0')).toContain('\nspread 0\n')
  expect(await configOf('nodes=3')).not.toContain('\nspread ')
})

test("the chart's job restores a backup, and a pod can read one", async () => {
  const resources = await render('nodes=1,bucketReplicas=0,backup.enabled=true')
  const contents = {...AUTH, 'config/kv': ofKind(resources, 'ConfigMap').data!}
  const pod = ofKind(resources, 'StatefulSet').spec.template.spec
  const machines = await Machines.named(['kv-0.kv-nodes.shop.svc.cluster.local'])
  const fields = {'metadata.name': 'kv-0', 'spec.nodeName': 'machine'}
  const {env} = (await machines.start([lineOf(pod, pod.containers[0]!, contents, fields)]))[0]!
  const job = ofKind(resources, 'CronJob').spec.jobTemplate.spec.template.spec
  const line = machines.place('job', lineOf(job, job.containers[0]!, contents, {}))
  const runJob = (more = {}): Promise<Finished> =>
    run(line.args[0]!, line.args.slice(1), {
      env: {...line.env, PATH: `${REPO_ROOT}bin:${process.env['PATH']}`, ...more},
    })
  const exec = async (...words: string[]): Promise<string> => (await kv(['exec', ...words], {env: line.env})).stdout

  await exec('SET', 'a', 'saved')
  const name = /^kv-\w+\.backup$/m.exec((await runJob()).stdout)![0]
  const keys = await kv(['keys', machines.pathOn('job', `/backups/${name}`)], {env})
  expect(keys.stdout, keys.stderr).toContain('1 key')
  await exec('SET', 'a', 'newer')
  expect((await runJob({RESTORE: name})).stderr).toContain('not empty')
  await exec('FLUSHALL')
  expect(await runJob({RESTORE: name})).toMatchObject({exit: 0})
  expect(await exec('GET', 'a')).toBe('saved\n')
})

test('before an upgrade, a job tells only the pods that it removes to leave', async () => {
  const resources = await render('nodes=2')
  const contents = {...AUTH, 'config/kv': ofKind(resources, 'ConfigMap').data!}
  const pod = ofKind(resources, 'StatefulSet').spec.template.spec
  const hosts = PODS.map((name) => `${name}.kv-nodes.shop.svc.cluster.local`)
  const machines = await Machines.named(hosts)
  const nodes = await machines.start(
    PODS.map((name) => lineOf(pod, pod.containers[0]!, contents, {'metadata.name': name, 'spec.nodeName': name})),
  )
  const job = ofKind(resources, 'Job').spec.template.spec
  const line = machines.place('job', lineOf(job, job.containers[0]!, contents, {}))
  // The job builds the pods' names itself, so a shell function stands in for DNS. Other pods do not exist.
  const cases = hosts.map((host, i) => `${host}:7379) port=${nodes[i]!.port};;`).join(' ')
  const dns = `kv() { case $3 in ${cases} *) return 5;; esac; shift 3; ${REPO_ROOT}bin/kv exec -n 127.0.0.1:$port "$@"; }`
  expect(await run('sh', ['-c', `${dns}\n${line.args[2]}`], {env: line.env})).toMatchObject({exit: 0})
  const onStop = async ({port}: {port: number}): Promise<string> =>
    (await kv(['exec', '-n', `127.0.0.1:${port}`, 'CONFIG', 'GET', 'on-stop'], {env: line.env})).stdout
  const words = (await Promise.all(nodes.map(onStop))).map((text) => /leave|restart/.exec(text)?.[0])
  expect(words).toEqual(['restart', 'restart', 'leave'])
})

test('more nodes restart no pod, another setting does, and wrong values are refused', async () => {
  const [usual, more, other] = await Promise.all([render(), render('nodes=5'), render('maxMemory=1gb')])
  const podOf = (resources: Resource[]): object => ofKind(resources, 'StatefulSet').spec.template
  expect(podOf(more)).toEqual(podOf(usual))
  expect(podOf(other)).not.toEqual(podOf(usual))
  await expect(render('replicas=3')).rejects.toThrow('replicas')
  await expect(render('resources.limits=null')).rejects.toThrow('Set resources.limits.memory')
})

test('the pods of the plain manifest form a cluster', async () => {
  const pod = ofKind(await parseYaml(deployed('kubernetes.yaml')), 'StatefulSet').spec.template.spec
  const machines = await Machines.named(PODS.map((name) => `${name}.kv`))
  const nodes = await machines.start(
    PODS.map((name) => lineOf(pod, pod.containers[0]!, AUTH, {'status.podIP': '127.0.0.1', 'spec.nodeName': name})),
  )
  expect(await callOnce(nodes[0]!.standalonePort, 'PING')).toMatch(/^-NOAUTH/)
  const env = {KV_NODE: `127.0.0.1:${nodes[0]!.port}`, KV_PASSWORD: 'the password'}
  expect((await kv(['cluster', 'check', '--wait'], {env})).stdout).toContain('of 3 nodes')
})
