/** Scenes with logins, limited users and passwords. */
import {passwordChange} from '../operator.ts'
import {anyRequests, stringKey} from '../requests.ts'
import {request, send, type Request} from '../step.ts'
import type {Cast, Steps} from '../cast.ts'

const LIMITS = [
  ['resetkeys', '~{a}*', '~own:*'],
  ['resetkeys', '%R~*', '%W~{b}*'],
  ['resetchannels', '&news', '&n*'],
  ['-@write'],
  ['-@dangerous', '-publish'],
  ['-@all', '+@connection', '+@transaction', '+@read', '+@write', '+@pubsub'],
  ['allkeys', 'allchannels', '+@all'],
]

/** A client logs in as a limited user, or tries to, in the middle of a pipeline. */
export function* logIn(cast: Cast): Steps {
  const {random, users} = cast
  if (users.size < 2) {
    const [user, password] = [`u${cast.serial()}`, `p${cast.serial()}`]
    const rules = ['on', `>${password}`, '~*', '&*', '+@all', ...random.pick(LIMITS)]
    yield send(yield* cast.admin(), [request('ACL', 'SETUSER', user, ...rules)])
    users.set(user, password)
  }
  const client = yield* cast.free()
  const [user, password] = random.pick([...users])
  const auth = ['AUTH', user, random.chance(0.2) ? 'wrong' : password]
  const words = random.chance(0.3) ? ['HELLO', cast.field(client, 'resp')!, ...auth] : auth
  const around = (): Request[] => cast.some(0, 4, () => anyRequests(cast, client))
  yield send(client, [...around(), {words, compare: 'type'}, ...around()])
}

/** The permissions of a user change while its clients are connected. */
export function* limitUser(cast: Cast): Steps {
  if (cast.users.size === 0) return yield* logIn(cast)
  const user = cast.random.pick([...cast.users.keys()])
  const isQueuing = (name: string): boolean => cast.field(name, 'user') === user && cast.has(name, 'x')
  if (cast.allows('denied-transaction') && cast.all(isQueuing).length > 0) return
  yield send(yield* cast.admin(), [request('ACL', 'SETUSER', user, ...cast.random.pick(LIMITS))])
}

/** A user is turned off or gets another password. Its connected clients stay logged in. */
export function* lockUser(cast: Cast): Steps {
  if (cast.users.size === 0) return yield* logIn(cast)
  const [user, password] = [cast.random.pick([...cast.users.keys()]), `p${cast.serial()}`]
  const state = cast.random.pick(['on', 'on', 'off'])
  yield send(yield* cast.admin(), [request('ACL', 'SETUSER', user, state, 'resetpass', `>${password}`)])
  cast.users.set(user, password)
}

export function* deleteUser(cast: Cast): Steps {
  if (cast.users.size === 0) return yield* logIn(cast)
  const user = cast.random.pick([...cast.users.keys()])
  yield send(yield* cast.admin(), [request('ACL', 'DELUSER', user)])
  cast.users.delete(user)
}

/** The user `default` gets a password. Connected clients stay logged in, and a new client must log in. */
export function* password(cast: Cast): Steps {
  const admin = yield* cast.admin()
  cast.password = `p${cast.serial()}`
  yield send(admin, [{words: passwordChange(cast.work, cast.password)}, request('GET', stringKey(cast))])
  const client = yield* cast.connect()
  const tries = [['SET', stringKey(cast), 'x'], ['AUTH', 'wrong'], ['SUBSCRIBE', 'news'], ['MULTI'], ['PING']]
  const refused = cast.some(1, 3, () => request(...cast.random.pick(tries)))
  yield send(client, [...refused, ...cast.greeting(client), request('GET', stringKey(cast))])
}
