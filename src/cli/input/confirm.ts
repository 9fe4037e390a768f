/**
 * Asks for confirmation before something that cannot be undone. It asks only at a terminal. Anywhere else the command
 * needs --yes.
 */
import {createInterface} from 'node:readline/promises'
import {KvError} from '../../errors.ts'

export interface Confirmation {
  /** A sentence that describes what will happen. */
  readonly text: string
  /** `--yes` was given. */
  readonly isGiven: boolean
}

/** Resolves if the user confirms. Errors: E_REFUSED without a terminal, or if the answer is no. */
export async function confirm({text, isGiven}: Confirmation): Promise<void> {
  if (isGiven) return
  if (!process.stdin.isTTY || !process.stderr.isTTY) throw new KvError('E_REFUSED', text, 'Add --yes to do it.')
  using prompt = createInterface({input: process.stdin, output: process.stderr})
  const answer = await prompt.question(`${text} Type yes to do it: `.trimStart())
  if (!/^y(es)?$/i.test(answer.trim())) throw new KvError('E_REFUSED', 'Nothing was done.')
}

/** For a step that loses no data, so that a script need not confirm it. Errors: E_REFUSED. */
export function confirmOnTerminal(isGiven: boolean, text = ''): Promise<void> {
  return confirm({text, isGiven: isGiven || !process.stdin.isTTY || !process.stderr.isTTY})
}
