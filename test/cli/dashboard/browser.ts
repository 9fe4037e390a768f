/**
 * One page in Debian's chromium without a window, driven over the DevTools protocol on a pipe. The page keeps its own
 * security policy.
 */
import {spawn} from 'node:child_process'
import {once} from 'node:events'
import type {Readable, Writable} from 'node:stream'

interface Message {
  readonly id?: number
  readonly method?: string
  readonly params?: unknown
  readonly result?: unknown
  readonly error?: {readonly message: string}
}

export class Browser {
  /** Exceptions, refusals of the policy and other errors on the console. */
  readonly errors: string[] = []
  readonly #process
  readonly #waiting = new Map<number, (message: Message) => void>()
  #lastId = 0
  #sessionId: string | undefined

  /** `folder`: for its profile. */
  constructor(folder: string) {
    // Without --no-sandbox Chromium does not start as root.
    const asRoot = process.getuid?.() === 0 ? ['--no-sandbox'] : []
    const flags = [
      '--headless',
      '--disable-gpu',
      '--hide-scrollbars',
      '--disable-background-networking',
      '--remote-debugging-pipe',
    ]
    this.#process = spawn('chromium', [...asRoot, ...flags, `--user-data-dir=${folder}`], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    })
    let rest = ''
    ;(this.#process.stdio[4] as Readable).setEncoding('utf8').on('data', (chunk: string) => {
      const texts = (rest + chunk).split('\0')
      rest = texts.pop()!
      for (const text of texts) this.#receive(JSON.parse(text) as Message)
    })
  }

  async open(url: string): Promise<void> {
    this.#sessionId = undefined
    const {targetId} = await this.#send<{targetId: string}>('Target.createTarget', {url: 'about:blank'})
    this.#sessionId = (
      await this.#send<{sessionId: string}>('Target.attachToTarget', {targetId, flatten: true})
    ).sessionId
    for (const domain of ['Runtime', 'Log']) await this.#send(`${domain}.enable`)
    await this.#send('Page.navigate', {url})
  }

  async evaluate<Value>(expression: string): Promise<Value> {
    const options = {expression, returnByValue: true, awaitPromise: true}
    return (await this.#send<{result: {value: Value}}>('Runtime.evaluate', options)).result.value
  }

  textOf(selector: string): Promise<string> {
    return this.evaluate(`document.querySelector(${JSON.stringify(selector)})?.innerText ?? ''`)
  }

  async setScreen(width: number, height: number, scheme: 'light' | 'dark'): Promise<void> {
    await this.#send('Emulation.setDeviceMetricsOverride', {width, height, deviceScaleFactor: 1, mobile: false})
    await this.#send('Emulation.setEmulatedMedia', {features: [{name: 'prefers-color-scheme', value: scheme}]})
    await this.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))')
  }

  /** Presses Enter on the element that has the focus. */
  async pressEnter(): Promise<void> {
    const key = {key: 'Enter', code: 'Enter', windowsVirtualKeyCode: 13}
    await this.#send('Input.dispatchKeyEvent', {...key, type: 'keyDown', text: '\r'})
    await this.#send('Input.dispatchKeyEvent', {...key, type: 'keyUp'})
  }

  /** A PNG of the screen. */
  async screenshot(): Promise<Buffer> {
    return Buffer.from((await this.#send<{data: string}>('Page.captureScreenshot')).data, 'base64')
  }

  async close(): Promise<void> {
    if (this.#process.exitCode !== null) return
    this.#sessionId = undefined
    void this.#send('Browser.close')
    await once(this.#process, 'exit')
  }

  async #send<Result>(method: string, params: object = {}): Promise<Result> {
    const id = ++this.#lastId
    ;(this.#process.stdio[3] as Writable).write(`${JSON.stringify({id, method, params, sessionId: this.#sessionId})}\0`)
    const {result, error} = await new Promise<Message>((resolve) => this.#waiting.set(id, resolve))
    if (error) throw new Error(`${method}: ${error.message}`)
    return result as Result
  }

  #receive(message: Message): void {
    const {id = 0, method, params} = message
    this.#waiting.get(id)?.(message)
    this.#waiting.delete(id)
    if (method === 'Runtime.exceptionThrown' || method === 'Log.entryAdded') this.errors.push(JSON.stringify(params))
  }
}
