/** One admin port for all cores. The supervisor asks each core and merges the answers. */
import {AdminServer, textAnswer, type Answer} from '../../node/admin/admin-server.ts'
import {METRICS_CONTENT_TYPE} from '../../node/admin/metrics-text.ts'
import type {Certificates} from '../../node/tls/certificates.ts'

/** One answer for each core; null if the core does not answer. */
type Answers = readonly (Answer | null)[]

export function coresAdmin(
  ask: (path: string, query: string) => Promise<Answers>,
  certificates: Certificates | null,
): AdminServer {
  return new AdminServer(
    {
      '/metrics': async () => ({status: 200, type: METRICS_CONTENT_TYPE, body: joinMetrics(await ask('/metrics', ''))}),
      '/livez': () => textAnswer(200, 'alive\n'),
      '/readyz': async (query) => joinReadiness(await ask('/readyz', query.toString()), query.has('verbose')),
      '/cluster': async () => (await ask('/cluster', '')).find(Boolean) ?? textAnswer(503, 'no core answers\n'),
    },
    certificates,
  )
}

/** Adds the label `core` to each sample. Prometheus' format needs a family's samples together, under one header. */
function joinMetrics(answers: Answers): string {
  const families = new Map<string, string[]>()
  for (const [core, answer] of answers.entries()) {
    for (const family of answer?.body.split(/^(?=# HELP )/m) ?? []) {
      const [help, type, ...points] = family.trimEnd().split('\n')
      const head = `${help}\n${type}`
      const label = (found: string): string => `{core="${core}"${found === '{' ? ',' : '} '}`
      families.getOrInsert(head, []).push(...points.map((point) => point.replace(/[{ ]/, label)))
    }
  }
  return [...families].map(([head, points]) => `${head}\n${points.join('\n')}\n`).join('')
}

function joinReadiness(answers: Answers, isVerbose: boolean): Answer {
  const isReady = answers.every((answer) => answer?.status === 200)
  if (isReady && !isVerbose) return textAnswer(200, 'ready\n')
  const bodies = answers.map((answer) => answer?.body ?? 'not ready (it does not answer)\n')
  return textAnswer(
    isReady ? 200 : 503,
    bodies.map((body, core) => body.replace(/^(?=.)/gm, `core ${core}: `)).join(''),
  )
}
