/**
 * The same three lines bring the same cluster back after Ctrl-C.
 *
 * @module-tag release
 */
import {testEveryOrder} from './same-lines.ts'

testEveryOrder('Ctrl-C')
