/** What the tests need of Kubernetes: its objects, a real API server, and what a kubelet would make of a container. */
import {generateKeyPairSync} from 'node:crypto'
import {readFileSync, writeFileSync} from 'node:fs'
import {request} from 'node:https'
import {expect, onTestFinished} from 'vitest'
import {run, startChild} from '../support/child.ts'
import {freePort} from '../support/ports.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import type {Issued} from '../support/certificates.ts'
import type {Line} from './start-lines.ts'

interface Probe {
  readonly httpGet: {readonly path: string; readonly scheme?: string}
}

export interface Container {
  readonly image: string
  readonly command?: readonly string[]
  readonly args: readonly string[]
  readonly env: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: {
      readonly fieldRef?: {readonly fieldPath: string}
      readonly secretKeyRef?: {readonly name: string; readonly key: string}
    }
  }[]
  readonly ports: readonly {readonly name: string; readonly containerPort: number}[]
  readonly volumeMounts?: readonly {readonly name: string; readonly mountPath: string}[]
  readonly securityContext?: {readonly readOnlyRootFilesystem?: boolean}
  readonly readinessProbe: Probe
  readonly livenessProbe: Probe
}

export interface Pod {
  readonly containers: readonly Container[]
  readonly initContainers?: readonly Container[]
  readonly volumes: readonly {
    readonly name: string
    readonly configMap?: {readonly name: string}
    readonly secret?: {readonly secretName: string}
  }[]
}

interface Template {
  readonly metadata: object
  readonly spec: Pod
}

export interface Resource {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {readonly name: string}
  readonly data?: Readonly<Record<string, string>>
  readonly spec: {readonly template: Template; readonly jobTemplate: {readonly spec: {readonly template: Template}}}
}

export async function parseYaml(text: string): Promise<Resource[]> {
  needsPrograms('python3-yaml')
  const script = 'import sys, json, yaml; print(json.dumps([one for one in yaml.safe_load_all(sys.stdin) if one]))'
  const {exit, stdout, stderr} = await run('/usr/bin/python3', ['-c', script], {input: text})
  expect(exit, stderr).toBe(0)
  return JSON.parse(stdout) as Resource[]
}

/**
 * `contents`: the keys of each Secret and ConfigMap, by `secret/NAME` and `config/NAME`. `fields`: the values of the
 * downward API.
 */
export function lineOf(
  pod: Pod,
  container: Container,
  contents: Readonly<Record<string, Readonly<Record<string, string>>>>,
  fields: Readonly<Record<string, string>>,
): Line {
  const env: Record<string, string> = {}
  const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (all, name: string) => env[name] ?? all)
  for (const {name, value, valueFrom: {fieldRef, secretKeyRef: secret} = {}} of container.env) {
    env[name] = secret
      ? contents[`secret/${secret.name}`]![secret.key]!
      : fieldRef
        ? fields[fieldRef.fieldPath]!
        : expand(value!)
    expect(env[name], name).toBeDefined()
  }
  const files = (container.volumeMounts ?? []).flatMap(({name, mountPath}) => {
    const {secret, configMap} = pod.volumes.find((volume) => volume.name === name) ?? {}
    const keys = secret
      ? contents[`secret/${secret.secretName}`]!
      : configMap
        ? contents[`config/${configMap.name}`]!
        : {'': ''}
    return Object.entries(keys).map(([key, text]) => [`${mountPath}/${key}`, text] as const)
  })
  // Where a container cannot write to /tmp, its program gets a temporary folder that does not exist.
  const hasTmp = (container.volumeMounts ?? []).some(({mountPath}) => mountPath === '/tmp')
  if (container.securityContext?.readOnlyRootFilesystem && !hasTmp) env['TMPDIR'] = '/dev/null/tmp'
  return {args: [...(container.command ?? []), ...container.args].map(expand), env, files: Object.fromEntries(files)}
}

export interface Answer {
  readonly status: number
  readonly text: string
}

export function https(url: string, ca: string, body?: object): Promise<Answer> {
  const headers = {authorization: `Bearer ${ADMIN_TOKEN}`, 'content-type': 'application/json'}
  return new Promise((resolve, reject) => {
    const options = {ca: readFileSync(ca), method: body ? 'POST' : 'GET', headers, agent: false}
    const sent = request(url, options, (response) => {
      response
        .toArray()
        .then(
          (chunks) => resolve({status: response.statusCode!, text: Buffer.concat(chunks as Buffer[]).toString()}),
          reject,
        )
    })
    sent.on('error', reject).end(body && JSON.stringify(body))
  })
}

const ADMIN_TOKEN = 'token-of-the-test'
const WITHOUT_NAMESPACE = ['Namespace', 'Node', 'ClusterRole', 'ClusterRoleBinding']

export interface ApiServer {
  readonly port: number
  /** Returns the server's answer. `query`: such as `dryRun=All`. Unknown fields are errors. */
  create(
    namespace: string,
    resource: Pick<Resource, 'apiVersion' | 'kind'> & Record<string, unknown>,
    query?: string,
  ): Promise<Answer>
  tokenOf(namespace: string, account: string): Promise<string>
}

/** kube-apiserver and its etcd on 127.0.0.1, until the test ends. */
export async function startApiServer({ca, cert, key}: Issued): Promise<ApiServer> {
  const folder = tempDir('apiserver')
  const [port, etcd, etcdPeer] = [
    await freePort(),
    `http://127.0.0.1:${await freePort()}`,
    `http://127.0.0.1:${await freePort()}`,
  ]
  const signer = generateKeyPairSync('ec', {namedCurve: 'P-256'}).privateKey.export({type: 'sec1', format: 'pem'})
  writeFileSync(`${folder.path}/signer`, signer)
  writeFileSync(`${folder.path}/tokens`, `${ADMIN_TOKEN},admin,1,system:masters\n`)
  const start = (program: string, flags: Record<string, string | number>): ReturnType<typeof startChild> => {
    const child = startChild(
      program,
      Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    )
    onTestFinished(async () => void (child.process.kill('SIGKILL'), await child.exited))
    return child
  }
  onTestFinished(() => folder.remove())
  start('etcd', {
    ...{'data-dir': `${folder.path}/etcd`, 'listen-client-urls': etcd, 'advertise-client-urls': etcd},
    ...{'listen-peer-urls': etcdPeer, 'heartbeat-interval': 10, 'election-timeout': 100},
  })
  const server = start('kube-apiserver', {
    ...{'etcd-servers': etcd, 'bind-address': '127.0.0.1', 'advertise-address': '127.0.0.1', 'secure-port': port},
    ...{'tls-cert-file': cert, 'tls-private-key-file': key, 'token-auth-file': `${folder.path}/tokens`},
    ...{
      'service-account-key-file': `${folder.path}/signer`,
      'service-account-signing-key-file': `${folder.path}/signer`,
    },
    ...{'service-account-issuer': 'test', 'authorization-mode': 'RBAC', 'endpoint-reconciler-type': 'none'},
    ...{'service-cluster-ip-range': '10.0.0.0/24', 'disable-admission-plugins': 'ServiceAccount'},
  })
  const url = `https://127.0.0.1:${port}`
  const isReady = async (): Promise<boolean> => {
    if (server.process.exitCode !== null) throw new Error(server.stderr())
    return (await https(`${url}/readyz`, ca).catch(() => null))?.status === 200
  }
  await waitFor('the API server is ready', isReady, {timeoutMs: 120_000, intervalMs: 200})
  return {
    port,
    create(namespace, resource, query = '') {
      const {apiVersion, kind} = resource
      const group = apiVersion === 'v1' ? 'api' : 'apis'
      const place = WITHOUT_NAMESPACE.includes(kind) ? '' : `/namespaces/${namespace}`
      return https(
        `${url}/${group}/${apiVersion}${place}/${kind.toLowerCase()}s?fieldValidation=Strict&${query}`,
        ca,
        resource,
      )
    },
    async tokenOf(namespace, account) {
      const {text} = await https(`${url}/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`, ca, {
        spec: {},
      })
      return (JSON.parse(text) as {status: {token: string}}).status.token
    },
  }
}
