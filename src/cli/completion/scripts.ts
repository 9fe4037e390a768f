/**
 * The completion files for bash, zsh and fish. Each is a set of tables and a few lines of lookup code. They start kv
 * only for the names of nodes and contexts, because that costs a tenth of a second per Tab.
 */
import type {CommandGrammar, FlagGrammar, Grammar, Shell, Word} from './grammar.ts'

const HEAD = '# Made from the code of kv when it was built; `kv completion` prints it.'

/** The names that these shells look for. */
export const FILE_NAMES: Readonly<Record<Shell, string>> = {bash: 'kv.bash', zsh: '_kv', fish: 'kv.fish'}

/** One sentence each, for a person who has just seen the file. */
export const INSTALL_HINTS: Readonly<Record<Shell, string>> = {
  bash: 'To install it: kv completion bash > ~/.local/share/bash-completion/completions/kv (once: mkdir -p that folder), or put `source <(kv completion bash)` into ~/.bashrc.',
  zsh: 'To install it: kv completion zsh > "${fpath[1]}/_kv", then start a new shell; `compinit` must run in ~/.zshrc.',
  fish: 'To install it: kv completion fish > ~/.config/fish/completions/kv.fish',
}

export function completionScript(shell: Shell, grammar: Grammar): string {
  return {bash: bashScript, zsh: zshScript, fish: fishScript}[shell](grammar)
}

/** Quotes text as one word, for any of the three shells. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`
}

function wordsOf(words: readonly Word[]): string {
  return words.map(({word}) => word).join(' ')
}

function valueFlags({flags}: CommandGrammar): FlagGrammar[] {
  return flags.filter(({values}) => values !== null)
}

/** Bash code that puts the finished words in `typed`, and the word being typed in `cur`. */
const BASH_WORDS = `  # Bash cuts host:port at the colon.
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD}"; do
    if [[ \${#typed[@]} -gt 0 && ($word == : || -n $glue) ]]; then typed[-1]+=$word; else typed+=("$word"); fi
    [[ $word == : ]] && glue=1 || glue=''
  done
  cur=\${typed[-1]}
  unset 'typed[-1]'
`

/** In the script, `typed` has the words before the cursor's, without a leading `help`, which any command may follow. */
function bashScript({first, topics, commands}: Grammar): string {
  const topicCases = [...topics].map(([topic, words]) => `    ${quoted(topic)}) words=${quoted(wordsOf(words))} ;;`)
  const valueCases = commands.flatMap((command) =>
    valueFlags(command).map(({forms, values, names}) => {
      const patterns = forms.map((form) => quoted(`${command.name} ${form}`)).join('|')
      // For a free-form value we offer nothing, and bash then offers file names by itself.
      return `    ${patterns}) words=${quoted(values!.join(' '))}; flags=''; names=${quoted(names ?? '')} ;;`
    }),
  )
  const commandCases = commands.map(
    ({name, flags, argValues, argNames}) =>
      `    ${quoted(name)}) words=${quoted(argValues.join(' '))}; names=${quoted(argNames ?? '')}; flags=${quoted(flags.flatMap(({forms}) => forms).join(' '))} ;;`,
  )
  return `${HEAD}
_kv() {
  local words='' flags='' names='' command cur prev word glue=''
  local -a typed=()
${BASH_WORDS}  [[ \${typed[0]-} == help ]] && typed=("\${typed[@]:1}")
  # Bash cuts --flag=value at the equals sign.
  if [[ $cur == = ]]; then
    cur=''
  elif [[ \${#typed[@]} -gt 1 && \${typed[-1]} == = ]]; then
    unset 'typed[-1]'
  fi
  COMPREPLY=()
  if [[ \${#typed[@]} -eq 0 ]]; then
    COMPREPLY=($(compgen -W ${quoted(wordsOf(first))} -- "$cur"))
    return
  fi
  if [[ \${#typed[@]} -eq 1 ]]; then
    case \${typed[0]} in
${topicCases.join('\n')}
    esac
  fi
  command=\${typed[0]}
  case $command in
    ${[...topics.keys()].map(quoted).join('|')}) command="$command \${typed[1]-}" ;;
  esac
  case $command in
${commandCases.join('\n')}
  esac
  prev=\${typed[-1]}
  case "$command $prev" in
${valueCases.join('\n')}
  esac
  if [[ $cur == -* ]]; then
    words=$flags
  elif [[ -n $names ]]; then
    words=$("\${COMP_WORDS[0]/#\~/$HOME}" __names "$names" "\${typed[@]}" 2> /dev/null)
  fi
  COMPREPLY=($(compgen -W "$words" -- "$cur"))
  # Bash replaces only the text after the last colon.
  [[ $cur == *:* && \${COMP_WORDBREAKS-} == *:* ]] && COMPREPLY=("\${COMPREPLY[@]#"\${cur%:*}:"}")
  return 0
}
complete -o bashdefault -o default -F _kv kv
`
}

function zshScript({first, topics, commands}: Grammar): string {
  const commandCases = commands.map((command) => {
    const specs = command.flags.map(zshFlag)
    if (command.argValues.length > 0) specs.push(quoted(`1:value:(${command.argValues.join(' ')})`))
    else if (command.argNames) specs.push(quoted(`1:value:{_kv_names ${command.argNames}}`))
    else if (command.hasArgs) specs.push(quoted('*:argument:_files'))
    return `    ${quoted(command.name)})\n      _arguments -s ${specs.join(' \\\n        ')} ;;`
  })
  const topicCases = [...topics].map(([topic, words]) => `      ${quoted(topic)}) candidates=(${zshWords(words)}) ;;`)
  return `#compdef kv
${HEAD}
_kv_names() {
  compadd -- \${(f)"$("\${_kv_typed[1]/#\~/$HOME}" __names $1 \${_kv_typed[2,-1]} 2> /dev/null)"}
}
_kv() {
  local command
  local -a candidates _kv_typed=("\${(@)words[1,CURRENT-1]}")
  if [[ $words[2] == help ]]; then
    words[2]=()
    (( CURRENT-- ))
  fi
  if (( CURRENT <= 2 )); then
    candidates=(${zshWords(first)})
    _describe -t commands 'kv command' candidates
    return
  fi
  command=$words[2]
  case $command in
    ${[...topics.keys()].map(quoted).join('|')})
      case $command in
${topicCases.join('\n')}
      esac
      if (( CURRENT == 3 )); then
        _describe -t commands "kv $command command" candidates
        return
      fi
      command="$command $words[3]"
      shift words
      (( CURRENT-- )) ;;
  esac
  shift words
  (( CURRENT-- ))
  case $command in
${commandCases.join('\n')}
  esac
}
# As a file of fpath it is the function's body; sourced, it registers itself.
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then
  _kv "$@"
else
  compdef _kv kv
fi
`
}

function zshWords(words: readonly Word[]): string {
  return words.map(({word, text}) => quoted(`${word.replaceAll(':', '\\:')}:${text}`)).join(' ')
}

/** \`'(--by -b)'{--by,-b}'[text]:value:(a b)'\`, the notation of _arguments. */
function zshFlag({forms, text, values, isPath, names}: FlagGrammar): string {
  const safe = text.replaceAll(/[[\]:\\]/g, '\\$&')
  const offered = values && values.length > 0 ? `(${values.join(' ')})` : ' '
  const action = isPath ? '_files' : names ? `{_kv_names ${names}}` : offered
  const value = values === null ? '' : `:value:${action}`
  const rest = quoted(`[${safe}]${value}`)
  if (forms.length === 1) return `${forms[0]!}${rest}`
  return `${quoted(`(${forms.join(' ')})`)}{${forms.join(',')}}${rest}`
}

/** `__kv_at a b`: exactly that was typed so far. `__kv_in a b`: that, and perhaps more. */
function fishScript({first, topics, commands}: Grammar): string {
  const lines = [
    ...first.map((word) => fishWord('__kv_at', word)),
    ...[...topics].flatMap(([topic, words]) => words.map((word) => fishWord(`__kv_at ${topic}`, word))),
    ...commands.flatMap(fishCommand),
  ]
  return `${HEAD}
function __kv_typed
    set -l typed (commandline -opc)
    set -e typed[1]
    test "$typed[1]" = help; and set -e typed[1]
    string join \\n -- $typed
end

function __kv_at
    set -l typed (__kv_typed)
    test "$typed" = "$argv"
end

function __kv_in
    set -l typed (__kv_typed)
    set -l wanted (count $argv)
    test (count $typed) -ge $wanted; and test "$typed[1..$wanted]" = "$argv"
end

function __kv_names
    set -l typed (commandline -opc)
    $typed[1] __names $argv $typed[2..] 2> /dev/null
end

complete -c kv -f
${lines.join('\n')}
`
}

function fishWord(condition: string, {word, text}: Word): string {
  return `complete -c kv -n ${quoted(condition)} -a ${quoted(word)} -d ${fishQuoted(text)}`
}

function fishCommand({name, flags, argValues, argNames, hasArgs}: CommandGrammar): string[] {
  const at = `complete -c kv -n ${quoted(`__kv_in ${name}`)}`
  const lines = flags.map(({forms, text, values, isPath, names: kind}) => {
    const names = forms.map((form) => (form.startsWith('--') ? `-l ${form.slice(2)}` : `-s ${form.slice(1)}`)).join(' ')
    const asked = kind ? `(__kv_names ${kind})` : (values ?? []).join(' ')
    const offered = isPath ? ' -r -F' : asked === '' ? ' -x' : ` -x -a ${quoted(asked)}`
    return `${at} ${names}${values === null ? '' : offered} -d ${fishQuoted(text)}`
  })
  if (argValues.length > 0) lines.push(`${at} -a ${quoted(argValues.join(' '))}`)
  else if (argNames) lines.push(`${at} -a ${quoted(`(__kv_names ${argNames})`)}`)
  else if (hasArgs) lines.push(`${at} -F`)
  return lines
}

/** fish treats a backslash within single quotes as an escape. The other shells do not. */
function fishQuoted(text: string): string {
  return `'${text.replaceAll(/[\\']/g, '\\$&')}'`
}
