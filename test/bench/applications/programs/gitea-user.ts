/**
 * `gitea-user.ts URL PASSWORD` logs in as a browser does. Each step loads a page that needs the session, and opens an
 * issue that mentions another user.
 */
import {produce} from '../../../e2e/applications/journal.ts'
import {waitFor} from '../../../support/wait.ts'

const [base, password] = process.argv.slice(2) as [string, string]
const cookies = new Map<string, string>()

async function request(path: string, status: number, init: RequestInit): Promise<Response> {
  const response = await fetch(base + path, {redirect: 'manual', ...init})
  if (response.status === status) return response
  await response.arrayBuffer()
  throw new Error(`${init.method ?? 'GET'} ${path}: ${response.status}`)
}

async function browse(path: string, status: number, form?: Record<string, string>): Promise<string> {
  const headers = {cookie: [...cookies.values()].join('; ')}
  const response = await request(path, status, {
    headers,
    ...(form && {method: 'POST', body: new URLSearchParams(form)}),
  })
  for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.split('=')[0]!, cookie.split(';')[0]!)
  return response.text()
}

async function post(path: string, authorization: string, body: object): Promise<unknown> {
  const headers = {authorization, 'content-type': 'application/json'}
  return (await request(`/api/v1${path}`, 201, {method: 'POST', headers, body: JSON.stringify(body)})).json()
}

const isUp = (): Promise<boolean> => browse('/user/login', 200).then(Boolean, () => false)
await waitFor('Gitea serves', isUp, {timeoutMs: 120_000, intervalMs: 200})
await browse('/user/login', 303, {user_name: 'author', password})
const login = `Basic ${btoa(`author:${password}`)}`
const {sha1} = (await post('/users/author/tokens', login, {name: 'load', scopes: ['all']})) as {sha1: string}
await post('/user/repos', `token ${sha1}`, {name: 'work'})

await produce(async (number) => {
  await browse('/user/settings', 200)
  await post('/repos/author/work/issues', `token ${sha1}`, {title: `job-${number}`, body: 'For @reader to see.'})
})
