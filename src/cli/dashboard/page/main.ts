/**
 * The dashboard in the browser: it shows each frame that its server sends. A hung server or tunnel breaks no
 * connection, so the page also watches the time since the last message.
 */
import {HEARTBEAT, SAMPLES_MAX, type Frame, type Sample} from '../frame.ts'
import {BucketMap} from './bucket-map.ts'
import {makeCharts} from './charts.ts'
import {show} from './dom.ts'
import {clockText} from './format.ts'
import {offerKeys} from './keys.ts'
import {showBackup, showKeyCount, showSilence, showTables, showVerdict} from './panels.ts'

const ID_CHARS = 8
/** Without a heartbeat for this long, the stream is opened again. */
const SILENCE_MS = 4_000
/** A frame takes longer than its usual second while the server tries nodes that hang. */
const FRAME_LATE_MS = 6_000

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
  showKeyCount(frame)
  showTables(frame)
  map.update(frame)
  updateCharts(samples, typeof frame.events === 'string' ? [] : frame.events)
}

function listen(): void {
  const stream = new EventSource('stream')
  let frameMs = performance.now()
  const giveUp = (): void => {
    // The browser closes a stream for good if the server refuses it.
    if (stream.readyState !== EventSource.CLOSED) showSilence('disconnected')
    stream.close()
    listen()
  }
  let timer = setTimeout(giveUp, SILENCE_MS)
  const hear = (): void => {
    clearTimeout(timer)
    timer = setTimeout(giveUp, SILENCE_MS)
  }
  stream.addEventListener('message', ({data}: MessageEvent<string>) => {
    hear()
    frameMs = performance.now()
    showFrame(JSON.parse(data) as Frame)
  })
  stream.addEventListener(HEARTBEAT, () => {
    hear()
    if (performance.now() - frameMs > FRAME_LATE_MS) showSilence('waiting')
  })
  stream.addEventListener('error', () =>
    showSilence(stream.readyState === EventSource.CLOSED ? 'refused' : 'disconnected'),
  )
}

offerKeys()
listen()
