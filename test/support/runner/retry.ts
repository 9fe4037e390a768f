/**
 * Nodes of a test live in real time: on a busy machine one may hear nothing for seconds, and be taken for dead. So a test that fails gets a second try, of which
 * the summary speaks; what fails twice is broken. A violation of consistency is final: it may not come again.
 */
import type {Reporter, TestCase} from 'vitest/node'

export const RETRY = {count: 1, condition: /^(?![^]*violation)/}

/** Says why the first try failed: it may be a rare fault of kv's. */
export class FirstTries implements Reporter {
  onTestCaseResult(test: TestCase): void {
    const {state, errors = []} = test.result()
    if (state !== 'passed') return
    for (const {stack, message, diff = ''} of errors) {
      console.log(`\nThe first try of "${test.fullName}" failed: ${stack ?? message}\n${diff}`)
    }
  }
}
