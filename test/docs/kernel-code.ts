/** Compiles the vector kernel. `npm run docs` writes it, and a test compares. */
import {compile} from 'watr'
import {KERNEL_TEXT} from '../../src/build/kernel-text.ts'

export const KERNEL_FILE = 'src/search/vector/kernel-code.ts'

export function kernelFile(): string {
  const lines = Buffer.from(compile(KERNEL_TEXT))
    .toString('base64')
    .match(/.{1,120}/g)!
  return `/** Generated from build/kernel-text.ts by \`npm run docs\`; do not edit. */
export const KERNEL_BASE64 = \`
${lines.join('\n')}
\`
`
}
