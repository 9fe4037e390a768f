/** The specs of the connection commands. The handlers are in connection.ts. */
import {after, block, integer, optional, specsOf, text} from '../shared/spec-builders.ts'
import type {CommandFlag, CommandSpec} from '../../execution/command/command.ts'

const {spec} = specsOf('connection')

const FAST: readonly CommandFlag[] = ['noscript', 'loading', 'stale', 'fast', 'allow_busy']
const OPEN: readonly CommandFlag[] = [...FAST, 'no_auth']

export const CONNECTION_SPECS: readonly CommandSpec[] = [
  spec('ping', -1, ['fast'], '1.0.0', {
    summary: 'Answers PONG, or the text it was given.',
    complexity: 'O(1)',
    args: [optional(text('message'))],
  }),
  spec('echo', 2, ['loading', 'stale', 'fast'], '1.0.0', {
    summary: 'Answers the text it was given.',
    complexity: 'O(1)',
    args: [text('message')],
  }),
  spec('quit', -1, OPEN, '1.0.0', {summary: 'Answers OK and closes the connection.', complexity: 'O(1)'}),
  spec('goodbye', -1, OPEN, '7.2.4', {
    summary: 'Ends the session gracefully: answers OK, then the server closes the connection.',
    complexity: 'O(1)',
  }),
  spec('auth', -2, OPEN, '1.0.0', {
    summary: 'Authenticates the connection.',
    complexity: 'O(N) where N is the length of the password',
    args: [optional(text('username')), text('password')],
  }),
  spec('hello', -1, OPEN, '6.0.0', {
    summary: 'Chooses the protocol version, authenticates, and describes the server.',
    complexity: 'O(1)',
    args: [
      optional(
        block(
          'arguments',
          integer('protover'),
          optional(after('AUTH', block('auth', text('username'), text('password')))),
          optional(text('clientname', 'SETNAME')),
        ),
      ),
    ],
  }),
  spec('select', 2, ['loading', 'stale', 'fast'], '1.0.0', {
    summary: 'Selects a database. The cluster port accepts only 0.',
    complexity: 'O(1)',
    args: [integer('index')],
  }),
  spec('reset', 1, OPEN, '6.2.0', {summary: 'Resets the connection to its initial state.', complexity: 'O(1)'}),
  spec('readonly', 1, ['loading', 'stale', 'fast'], '3.0.0', {
    summary: 'Allows this connection to read from replicas.',
    group: 'cluster',
    complexity: 'O(1)',
  }),
  spec('readwrite', 1, ['loading', 'stale', 'fast'], '3.0.0', {
    summary: 'Sends reads of this connection to masters again.',
    group: 'cluster',
    complexity: 'O(1)',
  }),
  spec('asking', 1, ['fast'], '3.0.0', {
    summary: 'Accepted for clients that send it; this cluster never redirects with ASK.',
    group: 'cluster',
    complexity: 'O(1)',
  }),
]
