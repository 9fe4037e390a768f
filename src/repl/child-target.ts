/** Tells a command of kv that the console starts which cluster and which keys the console is using. */
import {formatAddress, isSocketPath} from '../base/address.ts'
import type {Session} from '../cli/exec/session/session.ts'

/** The words of the command, and the value of KV_NODE for it. */
export async function childTarget(
  session: Session,
  words: readonly string[],
): Promise<{readonly words: readonly string[]; readonly nodes: string}> {
  const {ports, choice} = session
  // The home may have gone down since the last request.
  await session.look()
  const usesKeys = words[0] === 'exec' || words[0] === 'bench'
  if (usesKeys && typeof choice === 'number') {
    const {home} = (await ports.of('standalone'))!
    const name = formatAddress(home)
    return {words, nodes: isSocketPath(home) ? `${name}?db=${choice}` : `redis://${name}/${choice}`}
  }
  const {candidates} = await session.clusterPorts()
  const choosesItself = words.some((word) => /^--(db|cluster-keys)\b/.test(word))
  const isClusterKeys = words[0] === 'exec' && choice === 'cluster' && !choosesItself
  return {
    words: isClusterKeys ? words.toSpliced(1, 0, '--cluster-keys') : words,
    nodes: candidates.map((address) => formatAddress(address)).join(','),
  }
}
