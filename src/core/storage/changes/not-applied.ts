/** The errors for a lack of memory. */
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'

/**
 * Thrown when the system has no memory for a change. The change has used up a seq and may have been recorded, but the
 * keys are unchanged (faults/faults.ts).
 */
export class NotApplied extends RangeError {
  override readonly name = 'NotApplied'

  constructor(cause: Error) {
    super(cause.message, {cause})
  }
}

/** True for the error of V8 or Node.js when the system gives it no memory for a buffer. */
export function isOutOfMemory(error: unknown): error is Error {
  if (error instanceof ReplyTooLargeError) return isOutOfMemory(error.cause)
  return error instanceof RangeError && /allocation failed|failed to allocate/i.test(error.message)
}
