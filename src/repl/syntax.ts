/** Formats a command's syntax, or the part still to be typed: `key value [NX | XX] [EX seconds | PERSIST]`. Pure. */
import type {ArgumentDocs} from './command-docs.ts'

/** All arguments, as manuals write them. */
export function syntaxOf(args: readonly ArgumentDocs[]): string {
  return args.map(shownArgument).join(' ')
}

/** A repeatable argument. `isAgain`: it was typed once, and may come again. */
interface Repeated extends ArgumentDocs {
  readonly isAgain?: true
}

function shownArgument(arg: Repeated): string {
  const once = shownOnce(arg)
  if (arg.isAgain) return `[${once} ...]`
  const isAlternative = arg.type === 'oneof'
  const text = arg.isMultiple ? `${isAlternative && !arg.isOptional ? `<${once}>` : once} [${once} ...]` : once
  if (arg.isOptional) return `[${text}]`
  return isAlternative && !arg.isMultiple ? `<${text}>` : text
}

function shownOnce(arg: ArgumentDocs): string {
  const inner =
    arg.type === 'oneof'
      ? arg.args.map(shownOnce).join(' | ')
      : arg.type === 'block'
        ? syntaxOf(arg.args)
        : arg.type === 'pure-token'
          ? ''
          : arg.name
  return [arg.token, inner].filter((part) => part !== undefined && part !== '').join(' ')
}

/**
 * The syntax that may still follow these words. A typed token (`EX`) consumes its argument, wherever that is in the
 * syntax. Any other word consumes the next argument that takes a value.
 */
export function remainingSyntax(args: readonly ArgumentDocs[], typed: readonly string[]): string {
  return syntaxOf(remainingArguments(args, typed))
}

/** The arguments that are still open; the first may be what is left of one. */
export function remainingArguments(args: readonly ArgumentDocs[], typed: readonly string[]): readonly ArgumentDocs[] {
  let open: readonly ArgumentDocs[] = args
  for (const word of typed) open = afterWord(open, word)
  return open
}

/** The argument whose value the next word would be. Undefined if no argument takes one. */
export function nextArgument(args: readonly ArgumentDocs[], typed: readonly string[]): ArgumentDocs | undefined {
  // A plain value cannot belong to an optional argument that begins with a token.
  const next = remainingArguments(args, typed).find((arg) => !arg.isOptional || tokensOf(arg).length === 0)
  return next?.type === 'block' || next?.type === 'oneof' ? firstValue(next) : next
}

function firstValue(arg: ArgumentDocs): ArgumentDocs | undefined {
  return arg.type === 'block' ? arg.args[0] && (firstValue(arg.args[0]) ?? arg.args[0]) : arg
}

/** The tokens that may come next, such as `NX`, `EX` and `MATCH`. */
export function openTokens(args: readonly ArgumentDocs[], typed: readonly string[]): readonly string[] {
  const open = remainingArguments(args, typed)
  // A value that must come first leaves no place for tokens yet.
  const until = open.findIndex((arg) => !arg.isOptional)
  return (until < 0 ? open : open.slice(0, until + 1)).flatMap(tokensOf)
}

function tokensOf(arg: ArgumentDocs): readonly string[] {
  if (arg.token !== undefined && arg.token !== '') return [arg.token]
  if (arg.type === 'oneof') return arg.args.flatMap(tokensOf)
  return arg.type === 'block' && arg.args[0] ? tokensOf(arg.args[0]) : []
}

function afterWord(open: readonly ArgumentDocs[], word: string): readonly ArgumentDocs[] {
  const upper = word.toUpperCase()
  const tokenAt = open.findIndex((arg) => tokensOf(arg).includes(upper))
  const valueAt = open.findIndex((arg) => !arg.isOptional || tokensOf(arg).length === 0)
  const isTokenMeant = tokenAt >= 0 && (valueAt < 0 || tokenAt < valueAt || tokensOf(open[valueAt]!).length > 0)
  if (isTokenMeant) {
    // Arguments that were skipped before this token can no longer come, unless they have tokens themselves.
    const before = open.slice(0, tokenAt).filter((arg) => tokensOf(arg).length > 0)
    return [...afterToken(open[tokenAt]!, upper), ...before, ...open.slice(tokenAt + 1)]
  }
  if (valueAt < 0) return open
  return [...open.slice(0, valueAt), ...afterValue(open[valueAt]!), ...open.slice(valueAt + 1)]
}

/** The rest of an argument after its token was typed: its value, if it has one. */
function afterToken(arg: ArgumentDocs, token: string): readonly ArgumentDocs[] {
  if (arg.token?.toUpperCase() === token) {
    if (arg.type === 'pure-token') return []
    if (arg.type === 'block') return arg.args
    return [{...arg, token: undefined, isOptional: false}]
  }
  const inner = arg.args.findIndex((one) => tokensOf(one).includes(token))
  const rest = arg.type === 'block' ? arg.args.slice(inner + 1) : []
  return [...afterToken(arg.args[inner]!, token), ...rest]
}

/** The rest of an argument after a value was typed for it. */
function afterValue(arg: ArgumentDocs): readonly ArgumentDocs[] {
  const again: Repeated[] = arg.isMultiple ? [{...arg, isOptional: true, isAgain: true}] : []
  if (arg.type !== 'block') return again
  return [...afterValues(arg.args), ...again]
}

function afterValues([first, ...rest]: readonly ArgumentDocs[]): readonly ArgumentDocs[] {
  return first ? [...afterValue(first), ...rest] : []
}
