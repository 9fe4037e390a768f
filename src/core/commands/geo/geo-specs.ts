/** The specs of the geo commands. */
import {KEY, MEMBER, spec} from '../sorted-set/spec.ts'
import type {ArgumentSpec, CommandSpec} from '../../execution/command/command.ts'

const word = (token: string): ArgumentSpec => ({name: token.toLowerCase(), type: 'pure-token', token})
const number = (name: string): ArgumentSpec => ({name, type: 'double'})
const optional = (arg: ArgumentSpec): ArgumentSpec => ({...arg, optional: true})
const oneOf = (name: string, ...args: ArgumentSpec[]): ArgumentSpec => ({name, type: 'oneof', args})
const block = (name: string, ...args: ArgumentSpec[]): ArgumentSpec => ({name, type: 'block', args})

const POSITION = [number('longitude'), number('latitude')]
const MEMBERS = optional({...MEMBER, multiple: true})
const UNIT = oneOf('unit', ...['M', 'KM', 'FT', 'MI'].map(word))
const EXTRAS = ['WITHCOORD', 'WITHDIST', 'WITHHASH'].map(word).map(optional)
const ORDER = optional(oneOf('order', word('ASC'), word('DESC')))
const COUNT = optional(block('count-block', {name: 'count', type: 'integer', token: 'COUNT'}, optional(word('ANY'))))
const STORE = optional(
  oneOf(
    'store',
    {name: 'storekey', type: 'key', token: 'STORE'},
    {name: 'storedistkey', type: 'key', token: 'STOREDIST'},
  ),
)
const AREA = [
  optional(oneOf('from', {...MEMBER, token: 'FROMMEMBER'}, {...block('fromlonlat', ...POSITION), token: 'FROMLONLAT'})),
  oneOf(
    'by',
    block('circle', {...number('radius'), token: 'BYRADIUS'}, UNIT),
    block('box', {...number('width'), token: 'BYBOX'}, number('height'), UNIT),
    block(
      'polygon',
      {name: 'num-vertices', type: 'integer', token: 'BYPOLYGON'},
      {...block('vertices', ...POSITION), multiple: true},
    ),
  ),
]
const SEARCH = {complexity: 'O(N+M*log(M)) for N members near the area and M in it.'}

function reader(name: string, arity: number, since: string, summary: string, args: ArgumentSpec[]): CommandSpec {
  return {...spec(name, arity, ['readonly'], ['RO', 'access'], since, summary, args), group: 'geo'}
}

function writer(name: string, arity: number, since: string, summary: string, args: ArgumentSpec[]): CommandSpec {
  return {...spec(name, arity, ['write', 'denyoom'], ['RW', 'update'], since, summary, args), group: 'geo'}
}

/** A search by radius that may store, and its twin that only reads. */
function byRadius(name: string, what: string, centre: readonly ArgumentSpec[]): CommandSpec[] {
  const from = centre.length + 4
  const args = [...centre, number('radius'), UNIT, ...EXTRAS, COUNT, ORDER]
  return [
    {
      ...writer(name, -from, '3.2.0', `Gives or stores the members within a distance of ${what}.`, [...args, STORE]),
      ...SEARCH,
      flags: ['write', 'denyoom', 'movablekeys'],
      keys: {first: 1, last: 1, step: 1, flags: ['RO', 'access'], destination: {from, words: ['STORE', 'STOREDIST']}},
    },
    {...reader(`${name}_ro`, -from, '3.2.10', `Gives the members within a distance of ${what}.`, args), ...SEARCH},
  ]
}

export const GEO_SPECS: readonly CommandSpec[] = [
  writer('geoadd', -5, '3.2.0', 'Adds members with their positions to a geospatial index.', [
    optional(oneOf('condition', word('NX'), word('XX'))),
    optional(word('CH')),
    {...block('data', ...POSITION, MEMBER), multiple: true},
  ]),
  reader('geopos', -2, '3.2.0', 'Returns the longitude and latitude of members.', [MEMBERS]),
  reader('geohash', -2, '3.2.0', 'Returns the positions of members as geohashes.', [MEMBERS]),
  reader('geodist', -4, '3.2.0', 'Returns the distance between two members.', [
    {...MEMBER, name: 'member1'},
    {...MEMBER, name: 'member2'},
    optional(UNIT),
  ]),
  {
    ...reader('geosearch', -7, '6.2.0', 'Returns the members in a circle, box or polygon.', [
      ...AREA,
      ORDER,
      COUNT,
      ...EXTRAS,
    ]),
    ...SEARCH,
  },
  {
    ...writer('geosearchstore', -8, '6.2.0', 'Stores the members in a circle, box or polygon.', []),
    ...SEARCH,
    keys: {
      first: 1,
      last: 2,
      step: 1,
      flags: ['RO', 'access'],
      flagsOfEach: [
        ['OW', 'update'],
        ['RO', 'access'],
      ],
    },
    args: [{...KEY, name: 'destination'}, {...KEY, name: 'source'}, ...AREA, ORDER, COUNT, optional(word('STOREDIST'))],
  },
  ...byRadius('georadius', 'a position', POSITION),
  ...byRadius('georadiusbymember', 'a member', [MEMBER]),
]
