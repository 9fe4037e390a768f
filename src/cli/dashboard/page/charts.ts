/** The charts of requests, latency and memory. Each event is a mark on all three, and the pointer shows what it was. */
import uPlot from 'uplot'
import {formatBytes, formatCount} from '../../../tools/text/units.ts'
import {byId, element, themeColour} from './dom.ts'
import {clockText, compact, known, latencyText, toneOf} from './format.ts'
import type {HistoryEvent} from '../../../base/monitoring/cluster-event.ts'
import type {Sample} from '../frame.ts'

interface ChartKind {
  readonly title: string
  /** The name of a colour in style.css. */
  readonly colour: string
  /** The first series is drawn filled, and its value is shown as the large number. */
  readonly series: readonly ((sample: Sample) => number | null)[]
  readonly format: (value: number) => string
  readonly tick: (value: number) => string
  /** The steps between ticks, if they are not decimal. */
  readonly steps?: number[]
  readonly isLogarithmic?: boolean
  /** The top of the axis while all values are smaller. */
  readonly topMin: number
  readonly remark: (sample: Sample) => string
}

const KINDS: readonly ChartKind[] = [
  {
    ...{title: 'Requests', colour: 'blue', format: formatCount, tick: compact, topMin: 10},
    series: [({requestsPerSecond}) => requestsPerSecond],
    remark: () => 'per second',
  },
  {
    ...{title: 'Latency', colour: 'violet', format: latencyText, tick: latencyText, topMin: 100, isLogarithmic: true},
    series: [({p99Us}) => p99Us, ({p50Us}) => p50Us],
    remark: ({p50Us}) => (p50Us === null ? 'no requests' : `p99, and ${latencyText(p50Us)} p50`),
  },
  {
    ...{title: 'Memory', colour: 'teal', format: formatBytes, topMin: 1024},
    tick: (bytes) => formatBytes(bytes).replace(/\.0+ /, ' '),
    steps: Array.from({length: 50}, (_, power) => 2 ** power),
    series: [({memoryBytes}) => memoryBytes],
    remark: () => 'on all nodes',
  },
]

const LOGARITHMIC = 3 as uPlot.Scale.Distr
const SPAN_S_MIN = 60
const FONT = '11px system-ui, sans-serif'
/** The pointer counts as on a mark within this many pixels. */
const NEAR = 5

class Chart {
  readonly #kind: ChartKind
  readonly #value = element('span', 'value')
  readonly #remark = element('span', 'muted')
  readonly #plot: uPlot
  #samples: readonly Sample[] = []
  #events: readonly HistoryEvent[] = []

  constructor(kind: ChartKind) {
    this.#kind = kind
    const area = element('div', 'plot')
    const head = [element('h2', '', kind.title), element('p', '', this.#value, this.#remark)]
    byId('charts').append(element('section', 'card chart', ...head, area))
    const size = (): {width: number; height: number} => ({width: area.clientWidth, height: area.clientHeight})
    const hooks = {draw: [(plot: uPlot) => this.#drawMarks(plot)], setCursor: [(plot: uPlot) => this.#showValue(plot)]}
    this.#plot = new uPlot({...optionsOf(kind), ...size(), hooks}, [[], ...kind.series.map(() => [])], area)
    new ResizeObserver(() => this.#plot.setSize(size())).observe(area)
  }

  update(samples: readonly Sample[], events: readonly HistoryEvent[]): void {
    this.#samples = samples
    this.#events = events
    this.#plot.setData([samples.map(({time}) => time / 1_000), ...this.#kind.series.map((read) => samples.map(read))])
    this.#showValue(this.#plot)
  }

  /** The newest value, or the one under the pointer. */
  #showValue(plot: uPlot): void {
    const {idx, left = -1} = plot.cursor
    const isPointed = left >= 0 && typeof idx === 'number'
    const sample = this.#samples.at(isPointed ? idx : -1)
    if (!sample) return
    const {series, format, remark} = this.#kind
    this.#value.textContent = known(series[0]!(sample), format)
    this.#remark.textContent = remark(sample) + (isPointed ? ` at ${clockText(sample.time)}` : '')
    const near = this.#events.filter(({time}) => Math.abs(plot.valToPos(time / 1_000, 'x') - left) <= NEAR)
    plot.over.title = near.map(({time, text}) => `${clockText(time)} ${text}`).join('\n')
  }

  #drawMarks(plot: uPlot): void {
    const {ctx: context, bbox} = plot
    const pixel = devicePixelRatio
    // Trouble is drawn last, on top of the others.
    const weight = ({kind}: HistoryEvent): number => ['', 'good', 'warn', 'bad'].indexOf(toneOf(kind))
    context.save()
    for (const {time, kind} of this.#events.toSorted((a, b) => weight(a) - weight(b))) {
      const x = Math.round(plot.valToPos(time / 1_000, 'x', true))
      if (!(x >= bbox.left && x <= bbox.left + bbox.width)) continue
      context.fillStyle = themeColour(toneOf(kind) || 'muted')
      context.globalAlpha = 0.35
      context.fillRect(x, bbox.top, pixel, bbox.height)
      context.globalAlpha = 1
      context.beginPath()
      context.arc(x + pixel / 2, bbox.top - 3 * pixel, 3 * pixel, 0, 2 * Math.PI)
      context.fill()
    }
    context.restore()
  }
}

/** At most five ticks of a logarithmic axis, from 1 on. */
function powersOfTen(_plot: uPlot, _axis: number, _min: number, max: number): number[] {
  const powers = Array.from({length: Math.floor(Math.log10(max)) + 1}, (_, power) => 10 ** power)
  return powers.filter((_, i) => powers.length <= 5 || i % 2 === 0)
}

/** The indexes of values between two gaps. A line cannot show them, so they are drawn as dots. */
function loneValues({data}: uPlot, series: number): number[] {
  const values = [...data[series]!]
  const has = (i: number): boolean => typeof values[i] === 'number'
  return [...values.keys()].filter((i) => has(i) && !has(i - 1) && !has(i + 1))
}

/** Colours are functions, so that the next frame follows a change between light and dark. */
function optionsOf({
  colour,
  series,
  tick,
  steps,
  topMin,
  isLogarithmic,
}: ChartKind): Omit<uPlot.Options, 'width' | 'height'> {
  const axis = {stroke: () => themeColour('muted'), font: FONT, ticks: {show: false}}
  return {
    padding: [10, 26, 0, 0],
    legend: {show: false},
    cursor: {y: false, drag: {x: false, y: false}, sync: {key: 'time'}, points: {show: false}},
    scales: {
      x: {range: (_plot, min, max) => [Math.min(min, max - SPAN_S_MIN), max]},
      y: isLogarithmic
        ? {distr: LOGARITHMIC, range: (_plot, _min, max) => [1, Math.max(topMin, max * 2)]}
        : {range: (_plot, _min, max) => [0, Math.max(topMin, max * 1.15)]},
    },
    axes: [
      {
        ...axis,
        size: 22,
        space: 90,
        grid: {show: false},
        values: (_plot, times) => times.map((s) => clockText(s * 1_000)),
      },
      {
        ...{...axis, size: 54, space: 26, ...(steps && {incrs: steps})},
        ...(isLogarithmic && {splits: powersOfTen, filter: (_plot, splits) => splits}),
        grid: {stroke: () => themeColour('line'), width: 1},
        values: (_plot, values) => values.map((value) => (value === 0 ? '0' : tick(value))),
      },
    ],
    series: [
      {},
      ...series.map((_, i) => ({
        ...{stroke: () => themeColour(colour), width: i === 0 ? 1.75 : 1},
        points: {show: false, filter: loneValues, size: 4, fill: () => themeColour(colour)},
        ...(i === 0 && {fill: () => `${themeColour(colour)}22`}),
      })),
    ],
  }
}

/** Adds the charts to the page. Returns the function that gives them new data. */
export function makeCharts(): (samples: readonly Sample[], events: readonly HistoryEvent[]) => void {
  const charts = KINDS.map((kind) => new Chart(kind))
  return (samples, events) => charts.forEach((chart) => chart.update(samples, events))
}
