/**
 * Parses GEOSEARCH, GEORADIUS and related commands. The sorted set is open (`c.node`). A reader that returns null has
 * written the error.
 */
import {refuse} from '../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {findMember} from '../sorted-set/access.ts'
import {scoreArgument} from '../sorted-set/score.ts'
import {readPosition, readUnit} from './geo-text.ts'
import {positionOf} from './geohash.ts'
import {box, circle, polygon} from './shapes.ts'
import type {Context} from '../../execution/context.ts'
import type {Shape} from './shapes.ts'
import type {Position} from '../../../base/geo/distance.ts'

/** The syntax of one search command. */
export interface SearchForm {
  /**
   * The arguments after the key: a centre (position or member) with a radius, or only options, which then define the
   * area.
   */
  readonly lead: 'position' | 'member' | 'options'
  /** Where the destination key is among the arguments. */
  readonly destination: 'first' | 'option' | 'none'
}

export class SearchOptions {
  /** Null only if the key is missing. */
  shape: Shape | null = null
  /** The length of the search's unit, in metres. */
  unit = 1
  /** 1: the nearest first, -1: the farthest, 0: as they are met. */
  order = 0
  count = Infinity
  /** The search ends when it has `count` members. */
  isAny = false
  hasDistances = false
  hasScores = false
  hasPositions = false
  /** The index of the destination key's argument; 0 if the members are returned instead. */
  destination = 0
  storesDistances = false
}

export function readSearch(c: Context, form: SearchForm): SearchOptions | null {
  return new SearchReader(c, form).read()
}

/** Each parsing method takes the index of an argument, and returns the index of the next one. */
class SearchReader {
  readonly #c: Context
  readonly #form: SearchForm
  readonly #options = new SearchOptions()
  #from: 'position' | 'member' | null = null
  #by: 'radius' | 'box' | 'polygon' | null = null
  #centre: Position | null = null
  #around: ((centre: Position) => Shape) | null = null

  constructor(c: Context, form: SearchForm) {
    this.#c = c
    this.#form = form
    if (form.destination === 'first') this.#options.destination = 1
  }

  read(): SearchOptions | null {
    const options = this.#options
    let i = this.#lead()
    while (i !== null && i < this.#c.argc) i = this.#option(i)
    if (i === null) return null
    const conflict = this.#conflict()
    if (conflict !== null) return refuse(this.#c, conflict)
    if (options.count !== Infinity && !options.isAny) options.order ||= 1
    if (this.#centre !== null && this.#around !== null) options.shape = this.#around(this.#centre)
    return options
  }

  #lead(): number | null {
    const {lead, destination} = this.#form
    if (lead === 'options') return destination === 'first' ? 3 : 2
    // Without the key Redis looks at neither member nor radius.
    if (lead === 'member' && this.#c.node === 0) return 5
    const next = lead === 'member' ? this.#member(2) : this.#position(2)
    return next === null ? null : this.#radius(next)
  }

  #option(i: number): number | null {
    const c = this.#c
    const options = this.#options
    const {lead, destination} = this.#form
    if (c.is(i, 'WITHDIST')) options.hasDistances = true
    else if (c.is(i, 'WITHHASH')) options.hasScores = true
    else if (c.is(i, 'WITHCOORD')) options.hasPositions = true
    else if (c.is(i, 'ANY')) options.isAny = true
    else if (c.is(i, 'ASC')) options.order = 1
    else if (c.is(i, 'DESC')) options.order = -1
    else if (c.is(i, 'STOREDIST') && destination === 'first') options.storesDistances = true
    else if (this.#has(i, 'COUNT', 1)) return this.#count(i + 1)
    else if (destination === 'option' && (this.#has(i, 'STORE', 1) || this.#has(i, 'STOREDIST', 1))) {
      options.storesDistances = c.is(i, 'STOREDIST')
      options.destination = i + 1
      return i + 2
    } else return lead === 'options' ? this.#area(i) : refuse(c, ERR_SYNTAX)
    return i + 1
  }

  /** An option may be repeated, but not combined with one that excludes it. */
  #area(i: number): number | null {
    const from = this.#from
    const by = this.#by
    if (by !== 'polygon') {
      if (this.#has(i, 'FROMMEMBER', 1) && from !== 'position') return this.#member(i + 1)
      if (this.#has(i, 'FROMLONLAT', 2) && from !== 'member') return this.#position(i + 1)
      if (this.#has(i, 'BYRADIUS', 2) && by !== 'box') return this.#radius(i + 1)
      if (this.#has(i, 'BYBOX', 3) && by !== 'radius') return this.#box(i + 1)
    }
    if (this.#has(i, 'BYPOLYGON', 2) && from === null && this.#around === null) return this.#polygon(i + 1)
    return refuse(this.#c, ERR_SYNTAX)
  }

  #has(i: number, word: string, operands: number): boolean {
    return this.#c.is(i, word) && i + operands < this.#c.argc
  }

  #count(i: number): number | null {
    const count = this.#c.int64(i)
    if (count === null) return refuse(this.#c, ERR_NOT_INTEGER)
    if (count <= 0n) return refuse(this.#c, 'ERR COUNT must be > 0')
    this.#options.count = Number(count)
    return i + 1
  }

  #member(i: number): number | null {
    const c = this.#c
    this.#from = 'member'
    if (c.node === 0) return i + 1
    if (!findMember(c, i)) return refuse(c, 'ERR could not decode requested zset member')
    this.#centre = positionOf(c.types.sortedSets.score)
    return i + 1
  }

  #position(i: number): number | null {
    this.#from = 'position'
    this.#centre = readPosition(this.#c, i)
    return this.#centre === null ? null : i + 2
  }

  #radius(i: number): number | null {
    const radius = scoreArgument(this.#c, i, 'ERR need numeric radius')
    if (Number.isNaN(radius)) return null
    if (radius < 0) return refuse(this.#c, 'ERR radius cannot be negative')
    this.#by = 'radius'
    // The radius may be -0.
    this.#around = (centre) => circle(centre, Math.abs(radius) * this.#options.unit)
    return this.#unit(i + 1)
  }

  #box(i: number): number | null {
    const width = scoreArgument(this.#c, i, 'ERR need numeric width')
    if (Number.isNaN(width)) return null
    const height = scoreArgument(this.#c, i + 1, 'ERR need numeric height')
    if (Number.isNaN(height)) return null
    if (width < 0 || height < 0) return refuse(this.#c, 'ERR height or width cannot be negative')
    this.#by = 'box'
    this.#around = (centre) => box(centre, width * this.#options.unit, height * this.#options.unit)
    return this.#unit(i + 2)
  }

  #unit(i: number): number | null {
    const unit = readUnit(this.#c, i)
    if (unit === null) return null
    this.#options.unit = unit
    return i + 1
  }

  #polygon(i: number): number | null {
    const c = this.#c
    const count = c.integer(i)
    if (count !== (count | 0)) return refuse(c, 'ERR invalid number of vertices')
    const end = i + 1 + 2 * count
    if (count < 3 || end > c.argc) return refuse(c, 'ERR GEOSEARCH BYPOLYGON must have at least 3 vertices')
    const vertices: Position[] = []
    for (let at = i + 1; at < end; at += 2) {
      const vertex = readPosition(c, at)
      if (vertex === null) return null
      vertices.push(vertex)
    }
    this.#by = 'polygon'
    this.#options.shape = polygon(vertices)
    return end
  }

  #conflict(): string | null {
    const {destination, hasDistances, hasScores, hasPositions, isAny, count} = this.#options
    const namesArea = this.#form.lead === 'options'
    if (destination !== 0 && (hasDistances || hasScores || hasPositions)) {
      const what = namesArea ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS'
      return `ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`
    }
    if (namesArea && this.#by !== 'polygon' && (this.#from === null || this.#by === null)) {
      const missing = this.#from === null ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX'
      return `ERR exactly one of ${missing} can be specified for ${this.#c.latin1(0)}`
    }
    return isAny && count === Infinity ? 'ERR the ANY argument requires COUNT argument' : null
  }
}
