/** The list of modules in MODULE LIST and HELLO. */
import {MODULES} from '../../../base/modules.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export function writeModules(out: ReplyWriter): void {
  out.array(MODULES.length)
  for (const {name, version} of MODULES) {
    out.map(4)
    for (const word of ['name', name, 'ver']) out.bulkLatin1(word)
    out.integer(version)
    for (const word of ['path', '', 'args']) out.bulkLatin1(word)
    out.array(0)
  }
}
