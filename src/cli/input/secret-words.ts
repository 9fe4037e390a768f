/** Finds the passwords in a typed command, so that they are not stored or shown. */

const COMMAND =
  /^(auth\b|hello\b.*\bauth\b|config\s+set\b.*\b(requirepass|masterauth)\b|acl\s+(setuser\b|dryrun\b.*\bauth\b)|migrate\b.*\bauth2?\b|user\s+set\b.*\s[<>#!])/i
const URL_WITH_PASSWORD = /:\/\/[^\s/]*:\S*@/

/** `line`: a data command, or a command of kv without that word. */
export function mayHavePassword(line: string): boolean {
  return COMMAND.test(line.replace(/["']/g, '')) || URL_WITH_PASSWORD.test(line)
}

/** Every user of the machine can read the arguments of a process, until it gives itself another title. */
export function hideArguments(argv: readonly string[]): void {
  const lines = [argv, argv.slice(argv.indexOf('--') + 1)].map((words) => words.join(' '))
  if (lines.some(mayHavePassword)) process.title = `kv ${argv[0]}`
}
