/**
 * The dashboard in the browser: it shows each frame that its server sends. The browser opens the stream again when it
 * breaks.
 */
import {SAMPLES_MAX, type Frame, type Sample} from '../frame.ts'
import {BucketMap} from './bucket-map.ts'
import {makeCharts} from './charts.ts'
import {show} from './dom.ts'
import {clockText} from './format.ts'
import {offerKeys} from './keys.ts'
import {showBackup, showDisconnected, showTables, showVerdict} from './panels.ts'

const ID_CHARS = 8

const map = new BucketMap()
const updateCharts = makeCharts()
let samples: readonly Sample[] = []

function showFrame(frame: Frame): void {
  const from = frame.samples[0]!.time
  samples = [...samples.filter(({time}) => time < from), ...frame.samples].slice(-SAMPLES_MAX)
  show('cluster', frame.clusterId && `cluster ${frame.clusterId.slice(0, ID_CHARS)}`)
  show('updated', `updated ${clockText(samples.at(-1)!.time)}`)
  showVerdict(frame)
  showBackup(frame)
  showTables(frame)
  map.update(frame)
  updateCharts(samples, typeof frame.events === 'string' ? [] : frame.events)
}

offerKeys()
const stream = new EventSource('stream')
stream.addEventListener('message', ({data}: MessageEvent<string>) => showFrame(JSON.parse(data) as Frame))
stream.addEventListener('error', showDisconnected)
