/** The specs of the geo commands. */
import {SORTED_SET} from '../sorted-set/spec.ts'
import {
  after,
  block,
  double,
  GROW,
  integer,
  key,
  KEY,
  many,
  MEMBER,
  oneOf,
  optional,
  READ,
  READS_KEY,
  specsOf,
  text,
  twoKeys,
  UPDATES_KEY,
} from '../shared/spec-builders.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const {keyed} = specsOf('geo', SORTED_SET)

const POSITION = [double('longitude'), double('latitude')]
const MEMBERS = optional(many(MEMBER))
const UNIT = oneOf('unit', 'M', 'KM', 'FT', 'MI')
const EXTRAS = ['WITHCOORD', 'WITHDIST', 'WITHHASH'].map(optional)
const ORDER = optional(oneOf('order', 'ASC', 'DESC'))
const COUNT_ANY = optional(block('count-block', integer('count', 'COUNT'), optional('ANY')))
const STORE = optional(oneOf('store', key('storekey', 'STORE'), key('storedistkey', 'STOREDIST')))
const AREA = [
  optional(oneOf('from', after('FROMMEMBER', MEMBER), after('FROMLONLAT', block('fromlonlat', ...POSITION)))),
  oneOf(
    'by',
    block('circle', double('radius', 'BYRADIUS'), UNIT),
    block('box', double('width', 'BYBOX'), double('height'), UNIT),
    block('polygon', integer('num-vertices', 'BYPOLYGON'), many(block('vertices', ...POSITION))),
  ),
]
const SEARCH = {complexity: 'O(N+M*log(M)) for N members near the area and M in it.'}

function reader(name: string, arity: number, since: string, summary: string, args: ArgumentSpec[]): CommandSpec {
  return keyed(name, arity, READ, READS_KEY, since, {summary, args: [KEY, ...args]})
}

function writer(name: string, arity: number, since: string, summary: string, args: ArgumentSpec[]): CommandSpec {
  return keyed(name, arity, GROW, UPDATES_KEY, since, {summary, args: [KEY, ...args]})
}

/** A search by radius that may store, and its twin that only reads. */
function byRadius(name: string, what: string, centre: readonly ArgumentSpec[]): CommandSpec[] {
  const from = centre.length + 4
  const args = [...centre, double('radius'), UNIT, ...EXTRAS, COUNT_ANY, ORDER]
  return [
    {
      ...writer(name, -from, '3.2.0', `Gives or stores the members within a distance of ${what}.`, [...args, STORE]),
      ...SEARCH,
      flags: ['write', 'denyoom', 'movablekeys'],
      keys: {...READS_KEY, destination: {from, words: ['STORE', 'STOREDIST']}},
    },
    {...reader(`${name}_ro`, -from, '3.2.10', `Gives the members within a distance of ${what}.`, args), ...SEARCH},
  ]
}

export const GEO_SPECS: readonly CommandSpec[] = [
  writer('geoadd', -5, '3.2.0', 'Adds members with their positions to a geospatial index.', [
    optional(oneOf('condition', 'NX', 'XX')),
    optional('CH'),
    many(block('data', ...POSITION, MEMBER)),
  ]),
  reader('geopos', -2, '3.2.0', 'Returns the longitude and latitude of members.', [MEMBERS]),
  reader('geohash', -2, '3.2.0', 'Returns the positions of members as geohashes.', [MEMBERS]),
  reader('geodist', -4, '3.2.0', 'Returns the distance between two members.', [
    text('member1'),
    text('member2'),
    optional(UNIT),
  ]),
  {
    ...reader('geosearch', -7, '6.2.0', 'Returns the members in a circle, box or polygon.', [
      ...AREA,
      ORDER,
      COUNT_ANY,
      ...EXTRAS,
    ]),
    ...SEARCH,
  },
  {
    ...writer('geosearchstore', -8, '6.2.0', 'Stores the members in a circle, box or polygon.', []),
    ...SEARCH,
    keys: {...twoKeys(['OW', 'update'], ['RO', 'access']), flags: ['RO', 'access']},
    args: [key('destination'), key('source'), ...AREA, ORDER, COUNT_ANY, optional('STOREDIST')],
  },
  ...byRadius('georadius', 'a position', POSITION),
  ...byRadius('georadiusbymember', 'a member', [MEMBER]),
]
