/** Runs applications against a deployment, and kills one random server after the other. */
import {Prng} from '../../../src/base/prng.ts'
import {sleep} from '../../support/wait.ts'
import {SERVER_COUNT, type Deployment} from './deployment.ts'
import {Subject, type Recipe, type Result} from './subject.ts'

/** All deployments get the same victims. */
const SEED = 1
/** A kill comes at a random moment of this time, so that it is not in step with any timer. */
const SPREAD_MS = 1_000

export interface Outcome extends Result {
  /** The kills that hit the master of its database. */
  readonly masterKills: number
}

/** Stops the deployment at the end. */
export async function underKills(
  deployment: Deployment,
  recipes: readonly Recipe[],
  kills: number,
  onKill: (number: number) => void = () => undefined,
): Promise<Outcome[]> {
  const subjects: Subject[] = []
  const allGoOn = (): Promise<unknown> => Promise.all(subjects.map((subject) => subject.goesOn()))
  const masterKills = recipes.map(() => 0)
  const random = new Prng(SEED)
  try {
    for (const [database, recipe] of recipes.entries()) {
      subjects.push(await Subject.start(recipe, deployment.entrance, database))
      await subjects[database]!.begins()
    }
    for (let number = 1; number <= kills; number++) {
      const victim = random.below(SERVER_COUNT)
      await sleep(random.below(SPREAD_MS))
      for (const {database} of subjects) if ((await deployment.masterOf(database)) === victim) masterKills[database]!++
      onKill(number)
      await deployment.kill(victim)
      await allGoOn()
      await deployment.restart(victim)
      await allGoOn()
    }
    const results = await Promise.all(subjects.map((subject) => subject.finish()))
    return results.map((result, database) => ({...result, masterKills: masterKills[database]!}))
  } finally {
    await Promise.all(subjects.map((subject) => subject.stop()))
    await deployment.stop()
  }
}
