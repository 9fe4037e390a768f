/**
 * Asks the user a question while the console has released the terminal. A child process reads the answer, because the
 * console's key reader is attached to this process' standard input and would read it too.
 */
import {spawn} from 'node:child_process'

const READ_LINE = 'read -r line && printf %s "$line"'

/** True if the answer is yes; anything else, the end of input and Ctrl-C are no. */
export async function askPerson(text: string): Promise<boolean> {
  process.stderr.write(`${text} Type yes to do it: `)
  const child = spawn('sh', ['-c', READ_LINE], {stdio: ['inherit', 'pipe', 'inherit']})
  let answer = ''
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (answer += chunk))
  const isRead = await new Promise<boolean>((resolve) => {
    child.once('error', () => resolve(false))
    child.once('close', (code) => resolve(code === 0))
  })
  return isRead && answer.trim().toLowerCase() === 'yes'
}
