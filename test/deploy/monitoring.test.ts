/** The alert rules and the Grafana dashboard. */
import {expect, test} from 'vitest'
import {proxyMetrics} from '../../src/cli/proxy/proxy-admin.ts'
import {METRICS} from '../../src/node/admin/metrics.ts'
import {SILENT_LOG} from '../../src/node/log.ts'
import {Proxy} from '../../src/proxy/proxy.ts'
import {folderWith} from '../cli/config/support.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {DEPLOY, deployed} from './start-lines.ts'
import {readFileSync} from 'node:fs'

const CASES = `${REPO_ROOT}test/deploy/alert-cases.yaml`
const RULES = deployed('monitoring/alerts.yaml')
const {panels} = JSON.parse(deployed('monitoring/grafana-dashboard.json')) as {panels: {targets: {expr: string}[]}[]}
const QUERIES = panels.flatMap(({targets}) => targets.map(({expr}) => expr))

test('every metric and label that they name is in /metrics', () => {
  const all = [...QUERIES, ...[...RULES.matchAll(/^ +expr: (.*)$/gm)].map(([, expr]) => expr!)]
  expect(all.length).toBeGreaterThan(40)
  const labelsOf = new Map<string, string | readonly string[]>(
    METRICS.map(({name, type, labels = []}) => [type === 'histogram' ? `${name}_bucket` : name, labels]),
  )
  const policy = {onUnknownOutcome: null, onMessageGap: 'close', allowsOpen: false} as const
  const proxy = new Proxy({...policy, nodes: [], access: {}, maxClients: 1}, SILENT_LOG)
  proxy.close()
  for (const {name, points} of proxyMetrics(proxy)) labelsOf.set(name, Object.keys(points[0]?.labels ?? {}))
  for (const query of all) {
    const names = query.match(/\b(kv|process)_\w+/g)!
    expect(names.filter((name) => !labelsOf.has(name))).toEqual([])
    const matched = [...query.matchAll(/(\w+)=~?"/g)].map(([, label]) => label!)
    const grouped = [...query.matchAll(/\b(?:by|on) \((.*?)\)/g)].flatMap(([, list]) => list!.split(', '))
    const known = ['job', 'instance', ...names.flatMap((name) => labelsOf.get(name)!)]
    expect(
      [...matched, ...grouped].filter((label) => !known.includes(label)),
      query,
    ).toEqual([])
  }
})

test('every alert has a case in which it fires', () => {
  const cases = readFileSync(CASES, 'utf8')
  expect(RULES.match(/(?<=alert: )\w+/g)!.filter((name) => !cases.includes(name))).toEqual([])
})

test(
  "promtool accepts the rules and the dashboard's queries, and the alerts fire when they should",
  {tags: ['ci']},
  async () => {
    const rules = QUERIES.map((expr, i) => ({record: `query_${i}`, expr: expr.replaceAll('$__rate_interval', '1m')}))
    const folder = folderWith({'queries.json': JSON.stringify({groups: [{name: 'dashboard', rules}]})})
    for (const args of [
      ['check', 'rules', `${DEPLOY}/monitoring/alerts.yaml`, `${folder}/queries.json`],
      ['test', 'rules', CASES],
    ]) {
      const {exit, stdout, stderr} = await run('promtool', args)
      expect(exit, stdout + stderr).toBe(0)
    }
  },
)
