/**
 * The same three lines bring the same cluster back after kill -9.
 *
 * @module-tag release
 */
import {testEveryOrder} from './same-lines.ts'

testEveryOrder('kill -9')
