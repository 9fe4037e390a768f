/** Text from a file or a node, made safe for a terminal. */
import {quoteBytes} from '../../resp/quote.ts'

/** In quotes if it is empty or has characters that a terminal would not show. */
export function cellText(text: string): string {
  return text === '' || /\p{C}/u.test(text) ? quoteBytes(Buffer.from(text)) : text
}
