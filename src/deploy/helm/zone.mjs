// Runs before the node. A pod cannot see the labels of its machine, so this asks the API server and writes the zone to
// a file that kv.conf includes.
import {readFileSync, writeFileSync} from 'node:fs'

const [machine, label, tokenFile, output] = process.argv.slice(2)
const {KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port} = process.env
const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`
const response = await globalThis.fetch(`${server}/api/v1/nodes/${machine}`, {
  headers: {authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}`},
})
if (!response.ok) throw new Error(`The API server answered ${response.status} when asked for the node ${machine}.`)
const zone = (await response.json()).metadata.labels?.[label]
if (!zone) throw new Error(`The node ${machine} has no label ${label}. Add it, or change zones.label.`)
writeFileSync(output, `zone ${zone}\n`)
