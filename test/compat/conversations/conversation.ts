/** Holds one conversation with Valkey and with a subject, up to the first difference. */
import {seededRandom, type Random} from '../../support/random.ts'
import {allowancesIn, type Allowance} from './allowed.ts'
import {Cast, type Scene} from './cast.ts'
import {closing, opening, SCENE_COUNT, scenes} from './generator.ts'
import {Difference, Player} from './player.ts'
import {Side, type Target} from './side.ts'
import type {Situation} from './routes.ts'
import type {Transcript} from './transcript.ts'

/** Longer than a request waits for a busy master. */
export const PATIENCE_MS = 20_000
const SCENES_BEFORE_WORK = 12
const SCENES_AFTER_WORK = 10

export interface Subject extends Target {
  /** Does the planned work, and reports its phases to `note`. */
  readonly work?: (random: Random, note: (text: string) => void) => Promise<void>
}

export interface Options {
  /** Names of scenes to leave out, in order to look past a known difference. */
  readonly skipped?: readonly string[]
  readonly forbidden?: readonly Allowance[]
  /** How long the subject may take for a step. */
  readonly patienceMs?: number
}

export interface Outcome {
  readonly stepCount: number
  /** The names of the scenes that were played, in order. */
  readonly scenes: readonly string[]
  readonly transcript: Transcript
  readonly difference: Difference | null
}

export async function converse(
  reference: Target,
  subject: Subject,
  situation: Situation,
  seed: number,
  {skipped = [], forbidden = [], patienceMs = PATIENCE_MS}: Options = {},
): Promise<Outcome> {
  const seeds = seededRandom(seed)
  const newRandom = (): Random => seededRandom(seeds.below(2 ** 32))
  const allowances = allowancesIn(situation).filter((name) => !forbidden.includes(name))
  const cast = new Cast(newRandom(), situation, allowances)
  const sides = [new Side(reference, null), new Side(subject, newRandom())] as const
  const player = new Player(cast, ...sides, patienceMs)
  const played: string[] = []
  const play = async (scene: Scene): Promise<void> => {
    for (const step of scene(cast)) {
      if (played.at(-1) !== scene.name) played.push(scene.name)
      await player.play(step)
    }
  }

  let difference: Difference | null = null
  const fail = (error: unknown): void => {
    difference ??= error instanceof Difference ? error : new Difference('', String(error))
  }
  let work: Promise<void> | undefined
  let isWorking = false
  try {
    await play(opening)
    const drawn = scenes(cast, seed)
    for (let i = 0, end = SCENE_COUNT; i < end; i++) {
      if (i === SCENES_BEFORE_WORK && subject.work) {
        isWorking = true
        work = subject
          .work(newRandom(), (text) => difference ?? player.transcript.note(text))
          .catch(fail)
          .finally(() => (isWorking = false))
      }
      if (isWorking) end = Math.max(end, i + SCENES_AFTER_WORK)
      const scene = drawn.next().value
      if (!skipped.includes(scene.name)) await play(scene)
    }
    await play(closing)
    await player.compareFinalData()
  } catch (error) {
    fail(error)
  }
  for (const side of sides) side.close()
  await work
  return {stepCount: player.stepCount, scenes: played, transcript: player.transcript, difference}
}
