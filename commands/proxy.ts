import {resolve} from 'node:path'
import {Flags, type Interfaces} from '@oclif/core'
import {formatAddress} from '../src/base/address.ts'
import {readAccess} from '../src/cli/connection/connect.ts'
import {BaseCommand} from '../src/cli/framework/base-command.ts'
import {accessFlags, amountOf, wholeNumber} from '../src/cli/framework/flags.ts'
import {prose} from '../src/cli/framework/help-text.ts'
import {nodeFlags} from '../src/cli/node/node-flags.ts'
import {tlsSettings} from '../src/cli/node/security-flags.ts'
import {socketMode} from '../src/cli/node/start-values.ts'
import {outliveReader} from '../src/cli/output/closed-pipe.ts'
import {makeLogger} from '../src/node/logger.ts'
import {tuneRuntime} from '../src/node/runtime/v8-flags.ts'
import {nodeAddresses, requireHost} from '../src/tools/text/addresses.ts'
import type {ProxyEvent} from '../src/cli/proxy/run-proxy.ts'
import type {ProxyStart} from '../src/cli/proxy/start-proxy.ts'

const DEFAULT_PROXY_PORT = 6379
const helpGroup = 'TLS TOWARD CLIENTS'

export default class ProxyCommand extends BaseCommand {
  static override summary = 'Run a proxy beside an application, which hides the failure of any node.'
  static override description = prose`
    To its clients the proxy is one Redis server. It passes on each client's login and requests to a standalone port. When that
    node or a database's master fails, it connects to another node and sends the requests again, and each write runs once.

    The proxy holds no data and no cluster secret. --user and --password-file are its own login, with which it only lists the
    nodes and opens tunnels. Ctrl-C or SIGTERM makes it finish the requests in flight and exit 0. With --json it prints the events started,
    stopping and stopped to stdout, one on each line.
  `
  static override examples = [
    '<%= config.bin %> proxy --node kv1:6379 --node kv2:6379 --node kv3:6379',
    {
      description: 'On a Unix socket, with metrics:',
      command: '<%= config.bin %> proxy --node kv:6379 --socket /run/kv/proxy.sock --admin-port 9121',
    },
    {
      description: 'With TLS toward the nodes and a login of its own:',
      command: '<%= config.bin %> proxy --node kv:6379 --ca ca.pem --user proxy --password-file proxy.password',
    },
  ]
  static override flags = {
    node: Flags.string({
      char: 'n',
      env: 'KV_NODE',
      required: true,
      multiple: true,
      helpValue: 'host:port',
      description:
        'The standalone port of a node, or a name in front of several. The proxy finds the other nodes from it.',
    }),
    host: Flags.string({
      default: '127.0.0.1',
      helpValue: 'host,...',
      description: 'Addresses to listen on, or 0.0.0.0 for all.',
    }),
    port: wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: `The port for clients; 0 picks a free one. Default: ${DEFAULT_PROXY_PORT}, or none with --socket.`,
    }),
    socket: Flags.string({helpValue: 'path', description: 'A Unix socket for clients.'}),
    'socket-mode': Flags.string({
      helpValue: 'octal',
      dependsOn: ['socket'],
      description: 'The permissions of that socket. Default: 660.',
    }),
    'on-unknown-outcome': Flags.option({
      options: ['error', 'close'] as const,
      description: "What a client gets when its write may or may not have run. Default: the cluster's setting.",
    })(),
    'on-message-gap': Flags.option({
      options: ['close', 'resubscribe'] as const,
      default: 'close' as const,
      description:
        'What happens to a subscriber that may have missed messages. With resubscribe, the client cannot tell.',
    })(),
    'allow-open': Flags.boolean({
      description:
        'Accept clients of other machines although a node on this machine would let them in without a password.',
    }),
    'max-clients': wholeNumber({default: 10_000, min: 1, description: 'The most client connections at a time.'}),
    'drain-time': Flags.string({
      default: '10s',
      helpValue: 'time',
      description: 'How long clients may take to finish at a stop.',
    }),
    'admin-port': wholeNumber({
      min: 0,
      max: 65_535,
      helpValue: 'port',
      description: 'Serve /metrics, /livez and /readyz over HTTP on this port; 0 picks a free one.',
    }),
    'admin-host': nodeFlags['admin-host'],
    ...accessFlags,
    'tls-cert': Flags.string({
      helpValue: 'file',
      helpGroup,
      description:
        'The certificate of the proxy, in PEM. Its ports then also accept TLS. It is reloaded when it changes.',
    }),
    'tls-key': Flags.string({helpValue: 'file', helpGroup, description: 'The private key of that certificate.'}),
    'tls-ca': Flags.string({
      helpValue: 'file',
      helpGroup,
      description: 'The CA that signed the certificates of the proxy and its clients.',
    }),
    'tls-only': Flags.boolean({helpGroup, description: 'Refuse plain text, except on the Unix socket.'}),
    'tls-auth-clients': Flags.option({
      options: ['no', 'optional', 'yes'] as const,
      helpGroup,
      description: 'Whether TLS clients need a certificate. Default: no.',
    })(),
    'log-level': nodeFlags['log-level'],
    'stop-with-parent': nodeFlags['stop-with-parent'],
  }

  async run(): Promise<undefined> {
    // Tune V8 before more modules are loaded, because loading them would permanently enlarge the young generation.
    tuneRuntime()
    const {flags} = await this.parse(ProxyCommand)
    const options = proxyOptions(flags)
    outliveReader()
    const {runProxy} = await import('../src/cli/proxy/run-proxy.ts')
    await runProxy(
      options,
      await makeLogger(flags['log-level'], this.jsonEnabled()),
      (event) => this.#tell(event),
      flags['stop-with-parent'],
    )
    return undefined
  }

  #tell(event: ProxyEvent): void {
    if (this.jsonEnabled()) return this.emitJson(event)
    if (event.event !== 'started' || !process.stdout.isTTY) return
    const {host, port, socket} = event
    const places = [port === null ? [] : formatAddress({host, port}), socket ?? []].flat()
    this.print(`\n  ${this.style.bold('kv proxy')} is ready on ${this.style.green.bold(places.join(' and '))}\n`)
  }
}

/** Errors: E_USAGE, E_TLS. */
function proxyOptions(flags: Interfaces.InferredFlags<typeof ProxyCommand.flags>): ProxyStart {
  const {socket, 'socket-mode': mode, 'admin-port': adminPort} = flags
  const nodes = [flags.node].flat().join(',')
  return {
    nodes: nodeAddresses(nodes),
    access: readAccess({...flags, tls: flags.tls || /(^|,)\s*rediss:/.test(nodes)}),
    hosts: flags.host.split(',').map((text) => requireHost('host', text)),
    port: flags.port ?? (socket === undefined ? DEFAULT_PROXY_PORT : null),
    socket:
      socket === undefined
        ? null
        : {path: resolve(socket), mode: mode === undefined ? undefined : socketMode(mode, 'socket-mode')},
    admin:
      adminPort === undefined
        ? null
        : {host: requireHost('admin-host', flags['admin-host'] ?? '127.0.0.1'), port: adminPort},
    tls: tlsSettings(flags),
    onUnknownOutcome: flags['on-unknown-outcome'] ?? null,
    onMessageGap: flags['on-message-gap'],
    allowsOpen: flags['allow-open'],
    maxClients: flags['max-clients'],
    drainMs: amountOf('milliseconds', 'drain-time', flags['drain-time']),
  }
}
