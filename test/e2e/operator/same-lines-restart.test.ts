/**
 * The same three lines bring the same cluster back after a stop for a restart.
 *
 * @module-tag release
 */
import {testEveryOrder} from './same-lines.ts'

testEveryOrder('a stop for a restart')
