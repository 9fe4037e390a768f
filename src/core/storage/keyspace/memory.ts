/**
 * Memory for keys and values, outside the JavaScript heap.
 *
 *   pointer (int32) = page number << 17 | granule within the page        granule = 8 bytes, page = 1 MB
 *
 * A page number is virtual: `words[page]`, `bytes[page]` and `views[page]` are views of a frame, a 1 MB piece of an
 * extent. An extent is one ArrayBuffer of 36 MB; the C library maps and unmaps buffers above 32 MB one by one, so
 * a dropped extent really goes back to the system, which smaller buffers do not. Moving a page to another frame
 * changes no pointer, so extents are emptied by copying pages.
 *
 * A page belongs to one size class and hands out equal blocks; freed blocks are chained through their first word, above
 * its lowest byte. Classes come in three kinds: plain and compressed nodes (relocatable, see defrag.ts), and `fixed`
 * (tables and descriptors, which stay). Blocks above half a page get a buffer and a page number of their own ("huge").
 *
 * The first byte of a freed block is 0; a live node never has 0 there. That is how defrag tells them apart.
 *
 * The buffers are not resizable. Resizable ones would return pages at once, but every access through them is about 7
 * times slower.
 *
 * Hot path: measured by `npm run bench`.
 */
import {assert} from '../../../base/assert.ts'

export const PAGE_SHIFT = 17
export const GRANULE_MASK = (1 << PAGE_SHIFT) - 1
const GRANULE_BYTES = 8
export const PAGE_BYTES = (1 << PAGE_SHIFT) * GRANULE_BYTES
const PAGES_MAX = 1 << (32 - PAGE_SHIFT)
/** Page numbers kept in reserve for a running request: a request of 1 GB can fill 2,048 huge blocks. */
const PAGES_RESERVE = 4096
const EXTENT_PAGES = 36
const HUGE_ROUND_BYTES = 4096
/**
 * Aligns pages to cache lines. The C library puts a 16-byte header before a mapped buffer, so a 64-byte cache line
 * begins 48 bytes into it.
 */
const LINE_OFFSET_BYTES = 48
/** A block of more bytes than this is "huge": it gets a buffer of its own. */
export const SLAB_BYTES_MAX = PAGE_BYTES / 2

export const KIND_NODES = 0
export const KIND_COMPRESSED = 1
export const KIND_FIXED = 2
const KINDS = 3

const CLASS_SIZES = makeClassSizes()
const CLASS_COUNT = CLASS_SIZES.length
const CLASS_NONE = 0xffff
const CLASS_HUGE = 0xfffe
/** The block size of each class of each kind. */
const SIZES = Int32Array.from({length: KINDS * CLASS_COUNT}, (_, index) => CLASS_SIZES[index % CLASS_COUNT]!)
/** Blocks up to 1 KB find their size class in a table indexed by granules: one load instead of a search. */
const SMALL_BYTES_MAX = 1024
const SMALL_CLASS = makeSmallClasses()

/**
 * The size classes: steps of 8 bytes up to 256, then eight steps per doubling up to 16 KB, then whole fractions of a
 * page.
 */
function makeClassSizes(): readonly number[] {
  const sizes: number[] = []
  for (let size = 16; size <= 256; size += 8) sizes.push(size)
  for (let base = 256; base < 16_384; base *= 2) {
    for (let step = 1; step <= 8; step++) sizes.push(base + (base / 8) * step)
  }
  for (const parts of [56, 48, 40, 32, 28, 24, 20, 16, 14, 12, 10, 8, 7, 6, 5, 4, 3, 2]) {
    sizes.push(Math.floor(PAGE_BYTES / parts / GRANULE_BYTES) * GRANULE_BYTES)
  }
  return sizes
}

function makeSmallClasses(): Uint8Array {
  const table = new Uint8Array(SMALL_BYTES_MAX / GRANULE_BYTES + 1)
  for (let granules = 0, index = 0; granules < table.length; granules++) {
    while (CLASS_SIZES[index]! < granules * GRANULE_BYTES) index++
    table[granules] = index
  }
  return table
}

function classOf(bytes: number): number {
  if (bytes <= SMALL_BYTES_MAX) return SMALL_CLASS[(bytes + 7) >>> 3]!
  let low = SMALL_CLASS[SMALL_BYTES_MAX >>> 3]!
  let high = CLASS_COUNT - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    if (CLASS_SIZES[middle]! >= bytes) high = middle
    else low = middle + 1
  }
  return low
}

/** The size of the block that `alloc` gives for this many bytes. */
export function blockSize(bytes: number): number {
  return bytes > SLAB_BYTES_MAX ? hugeSize(bytes) : CLASS_SIZES[classOf(bytes)]!
}

/** 36 frames of 1 MB in one buffer that the system maps on its own. */
interface Extent {
  readonly buffer: ArrayBuffer
  /** The number of the page that occupies each frame, or -1 for a free frame. */
  readonly pages: Int16Array
  used: number
}

export interface MemoryStats {
  /** Bytes in allocated blocks, each counted at the full size of its class. */
  readonly usedBytes: number
  /** Bytes in pages and huge blocks that are in use. */
  readonly pageBytes: number
  /** Bytes allocated from the operating system. */
  readonly extentBytes: number
}

export class Memory {
  /** Views of each page: 32-bit words, bytes, and numbers at any offset. Index with `pointer >>> PAGE_SHIFT`. */
  readonly words: Int32Array[] = []
  readonly bytes: Buffer[] = []
  readonly views: DataView[] = []

  /** The limit on page numbers. Pointers can address 32 GB of pages, and each huge block takes a page number too. */
  pagesMax = PAGES_MAX
  usedBytes = 0
  /** The bytes of all plain nodes that were ever allocated. */
  allocatedBytes = 0
  /** By page: 1 if it may have a value that waits to be compressed. */
  readonly isDirty = new Uint8Array(PAGES_MAX)
  hugeBytes = 0
  pagesInUse = 0
  /**
   * Bytes of extents and huge buffers dropped since the last `takeDroppedBytes`. Only a garbage collection returns them
   * to the system.
   */
  #droppedBytes = 0

  readonly #extents: Extent[] = []
  readonly #extentOfPage: (Extent | null)[] = []
  readonly #freeNumbers: number[] = []
  readonly #class = new Uint16Array(PAGES_MAX).fill(CLASS_NONE)
  readonly #live = new Int32Array(PAGES_MAX)
  /** The head of each page's list of freed blocks, as a granule, or -1 if the list is empty. */
  readonly #freed = new Int32Array(PAGES_MAX).fill(-1)
  /** For each page, the granule of the first block that was never allocated. */
  readonly #fresh = new Int32Array(PAGES_MAX)
  /** The engine's ticks so far. `#emptiedAt` has the tick at which each retained empty page became empty. */
  ticks = 0
  readonly #emptiedAt = new Uint32Array(PAGES_MAX)
  /** The pages that have room, as one doubly linked list per size class. -1 ends a list. */
  readonly #partial = new Int32Array(CLASS_COUNT * KINDS).fill(-1)
  readonly #next = new Int32Array(PAGES_MAX).fill(-1)
  readonly #previous = new Int32Array(PAGES_MAX).fill(-1)

  constructor() {
    // Pointer 0 means "none": the first block of page 0 is never handed out.
    const first = this.alloc(16, KIND_FIXED)
    assert(first === 0, 'the first block is the null block')
  }

  /** A block of at least `bytes`; its contents are not cleared. */
  alloc(bytes: number, kind: number): number {
    if (bytes > SLAB_BYTES_MAX) return this.#allocHuge(bytes)
    const index = classOf(bytes) + kind * CLASS_COUNT
    let page = this.#partial[index]!
    if (page < 0) page = this.#addPage(index)
    const size = SIZES[index]!
    this.usedBytes += size
    if (kind === KIND_NODES) this.allocatedBytes += size
    this.#live[page]!++
    const granule = this.#freed[page]!
    if (granule >= 0) {
      const next = this.words[page]![granule << 1]! >> 8
      this.#freed[page] = next
      if (next < 0 && !this.#hasFresh(page, size)) this.#unlinkPartial(page, index)
      return (page << PAGE_SHIFT) | granule
    }
    const fresh = this.#fresh[page]!
    this.#fresh[page] = fresh + (size >>> 3)
    if (!this.#hasFresh(page, size)) this.#unlinkPartial(page, index)
    return (page << PAGE_SHIFT) | fresh
  }

  free(pointer: number): void {
    const page = pointer >>> PAGE_SHIFT
    const index = this.#class[page]!
    if (index === CLASS_HUGE) return this.#freeHuge(page)
    const size = SIZES[index]!
    const granule = pointer & GRANULE_MASK
    const words = this.words[page]!
    const wasFull = this.#freed[page]! < 0 && !this.#hasFresh(page, size)
    words[granule << 1] = this.#freed[page]! << 8
    this.#freed[page] = granule
    this.usedBytes -= size
    if (--this.#live[page]! === 0) return this.#emptied(page, index, wasFull)
    if (wasFull) this.#linkPartial(page, index)
  }

  /**
   * Frees a page that has become empty, unless it is the only page of its class with room. Otherwise a key that is
   * repeatedly set and deleted would map a page each time.
   */
  #emptied(page: number, index: number, wasFull: boolean): void {
    const isLinked = !wasFull && this.#isLinked(page, index)
    const isOnly = this.#partial[index] === (isLinked ? page : -1) && this.#next[page]! < 0
    if (!isOnly || page === this.#evacuating) return this.#dropPage(page, index, wasFull)
    this.#freed[page] = -1
    this.#fresh[page] = 0
    this.#emptiedAt[page] = this.ticks
    if (!isLinked) this.#linkPartial(page, index)
  }

  /** Frees the empty pages that `free` retained, if they have been empty for at least `idleTicks`. */
  trim(idleTicks = 0): void {
    for (let page = 1; page < this.words.length; page++) {
      const index = this.#class[page]!
      const isIdle = this.#live[page] === 0 && this.ticks - this.#emptiedAt[page]! >= idleTicks
      if (index < CLASS_COUNT * KINDS && isIdle) this.#dropPage(page, index, false)
    }
  }

  /** Bytes that the block can hold. */
  capacity(pointer: number): number {
    const page = pointer >>> PAGE_SHIFT
    const index = this.#class[page]!
    if (index === CLASS_HUGE) return this.bytes[page]!.length
    return SIZES[index]!
  }

  /** True if allocating `bytes` would give a block of exactly the size that `pointer` has. */
  fitsExactly(pointer: number, bytes: number): boolean {
    const index = this.#class[pointer >>> PAGE_SHIFT]!
    if (index === CLASS_HUGE) return bytes > SLAB_BYTES_MAX && hugeSize(bytes) === this.capacity(pointer)
    if (bytes > SLAB_BYTES_MAX) return false
    return CLASS_SIZES[classOf(bytes)] === SIZES[index]
  }

  /**
   * Accounts for memory that a search index keeps in its own buffers. `bytes` is negative for a decrease, and
   * `isDropped` means that the buffers were left to the garbage collector.
   */
  charge(bytes: number, isDropped = false): void {
    this.usedBytes += bytes
    this.hugeBytes += bytes
    if (isDropped) this.#droppedBytes -= bytes
  }

  stats(): MemoryStats {
    return {
      usedBytes: this.usedBytes,
      pageBytes: this.pagesInUse * PAGE_BYTES + this.hugeBytes,
      extentBytes: this.#extents.length * EXTENT_PAGES * PAGE_BYTES + this.hugeBytes,
    }
  }

  /** True when only the reserve of page numbers is left, which is kept for the request that is running. */
  get isNearlyFull(): boolean {
    return this.words.length - this.#freeNumbers.length > this.pagesMax - PAGES_RESERVE
  }

  /**
   * Returns the bytes of buffers dropped since the last call. The driver triggers a garbage collection when they add
   * up.
   */
  takeDroppedBytes(): number {
    const bytes = this.#droppedBytes
    this.#droppedBytes = 0
    return bytes
  }

  get droppedBytes(): number {
    return this.#droppedBytes
  }

  // --- Support for defrag.ts and the compressor.

  /** Number of page numbers ever used; pages are 0..pageLimit-1. */
  get pageLimit(): number {
    return this.words.length
  }

  isNodePage(page: number): boolean {
    return this.kindOf(page) < KIND_FIXED
  }

  isPlainPage(page: number): boolean {
    return this.#class[page]! < CLASS_COUNT
  }

  /** One of KIND_*, or a higher number for a huge block or an unused page. */
  kindOf(page: number): number {
    return Math.floor(this.#class[page]! / CLASS_COUNT)
  }

  get hasDirtyPages(): boolean {
    return this.isDirty.subarray(0, this.pageLimit).includes(1)
  }

  /** Share of the page's blocks that are in use, 0..1. */
  occupancy(page: number): number {
    const size = SIZES[this.#class[page]!]!
    return this.#live[page]! / Math.floor(PAGE_BYTES / size)
  }

  /** The number of free blocks in the other pages of this page's class, to which an evacuation could move its nodes. */
  roomBeside(page: number): number {
    const index = this.#class[page]!
    const perPage = Math.floor(PAGE_BYTES / SIZES[index]!)
    let room = 0
    for (let other = this.#partial[index]!; other >= 0; other = this.#next[other]!) {
      if (other !== page) room += perPage - this.#live[other]!
      if (room > perPage) break
    }
    return room
  }

  liveBlocks(page: number): number {
    return this.#live[page]!
  }

  /** The size of the page's blocks, in granules. `freshGranule` is where the page's never-allocated part begins. */
  blockGranules(page: number): number {
    return SIZES[this.#class[page]!]! >>> 3
  }

  freshGranule(page: number): number {
    return this.#fresh[page]!
  }

  /** Stops allocating from this page, so that defrag can move its blocks to other pages and none moves in. */
  beginEvacuation(page: number): void {
    const index = this.#class[page]!
    if (this.#isLinked(page, index)) this.#unlinkPartial(page, index)
    this.#evacuating = page
  }

  endEvacuation(): void {
    const page = this.#evacuating
    this.#evacuating = -1
    if (page < 0 || this.#class[page] === CLASS_NONE) return
    const index = this.#class[page]!
    const size = SIZES[index]!
    if (this.#freed[page]! >= 0 || this.#hasFresh(page, size)) this.#linkPartial(page, index)
  }

  #evacuating = -1

  get evacuatingPage(): number {
    return this.#evacuating
  }

  /**
   * True if there are enough free frames to empty an extent. A few spare frames are required, so that a store whose
   * size fluctuates does not keep mapping and unmapping extents.
   */
  get canCompact(): boolean {
    const frames = this.#extents.length * EXTENT_PAGES
    return this.#extents.length > 1 && frames - this.pagesInUse - EXTENT_PAGES >= EXTENT_PAGES / 4
  }

  /**
   * Moves one page out of the emptiest extent into a free frame of another, and drops the extent when it is empty.
   * Returns false when the extents are as full as they can be made.
   */
  compactExtents(): boolean {
    if (!this.canCompact) return false
    const emptiest = this.#extents.reduce((a, b) => (b.used < a.used ? b : a))
    const from = emptiest.pages.findIndex((page) => page >= 0)
    if (from < 0) {
      this.#dropExtent(emptiest)
      return true
    }
    const target = this.#extents.find((extent) => extent !== emptiest && extent.used < EXTENT_PAGES)
    if (!target) return false
    const page = emptiest.pages[from]!
    const old = this.bytes[page]!
    emptiest.pages[from] = -1
    emptiest.used--
    this.#bindFrame(page, target, target.pages.indexOf(-1))
    this.bytes[page]!.set(old)
    if (emptiest.used === 0) this.#dropExtent(emptiest)
    return true
  }

  #dropExtent(extent: Extent): void {
    this.#extents.splice(this.#extents.indexOf(extent), 1)
    this.#droppedBytes += EXTENT_PAGES * PAGE_BYTES
  }

  #hasFresh(page: number, size: number): boolean {
    return (this.#fresh[page]! << 3) + size <= PAGE_BYTES
  }

  #addPage(index: number): number {
    const page = this.#takeNumber()
    let extent = this.#extents.find((candidate) => candidate.used < EXTENT_PAGES)
    if (!extent) {
      extent = {
        buffer: new ArrayBuffer(LINE_OFFSET_BYTES + EXTENT_PAGES * PAGE_BYTES),
        pages: new Int16Array(EXTENT_PAGES).fill(-1),
        used: 0,
      }
      this.#extents.push(extent)
    }
    this.#bindFrame(page, extent, extent.pages.indexOf(-1))
    this.#class[page] = index
    this.#live[page] = 0
    this.#freed[page] = -1
    this.#fresh[page] = 0
    this.pagesInUse++
    this.#linkPartial(page, index)
    return page
  }

  #bindFrame(page: number, extent: Extent, frame: number): void {
    extent.pages[frame] = page
    extent.used++
    this.#setViews(page, extent.buffer, LINE_OFFSET_BYTES + frame * PAGE_BYTES, PAGE_BYTES)
    this.#extentOfPage[page] = extent
  }

  #setViews(page: number, buffer: ArrayBuffer, offset: number, bytes: number): void {
    this.words[page] = new Int32Array(buffer, offset, bytes / 4)
    this.bytes[page] = Buffer.from(buffer, offset, bytes)
    this.views[page] = new DataView(buffer, offset, bytes)
  }

  #takeNumber(): number {
    const page = this.#freeNumbers.pop() ?? this.words.length
    assert(page < PAGES_MAX, 'more than 32 GB of pages')
    return page
  }

  #dropPage(page: number, index: number, wasFull: boolean): void {
    if (!wasFull && this.#isLinked(page, index)) this.#unlinkPartial(page, index)
    const extent = this.#extentOfPage[page]!
    extent.pages[extent.pages.indexOf(page)] = -1
    if (--extent.used === 0 && this.#extents.length > 1) this.#dropExtent(extent)
    this.#clearPage(page)
    this.pagesInUse--
  }

  #clearPage(page: number): void {
    // The page's number may be reused, and the new page must not count as being evacuated.
    if (page === this.#evacuating) this.#evacuating = -1
    this.#class[page] = CLASS_NONE
    this.words[page] = EMPTY_WORDS
    this.bytes[page] = EMPTY_BYTES
    this.views[page] = EMPTY_VIEW
    this.#extentOfPage[page] = null
    this.#freeNumbers.push(page)
  }

  #allocHuge(bytes: number): number {
    const page = this.#takeNumber()
    const size = hugeSize(bytes)
    this.#setViews(page, new ArrayBuffer(LINE_OFFSET_BYTES + size), LINE_OFFSET_BYTES, size)
    this.#extentOfPage[page] = null
    this.#class[page] = CLASS_HUGE
    this.usedBytes += size
    this.hugeBytes += size
    return page << PAGE_SHIFT
  }

  #freeHuge(page: number): void {
    const size = this.bytes[page]!.length
    this.usedBytes -= size
    this.hugeBytes -= size
    this.#droppedBytes += size
    this.#clearPage(page)
  }

  #isLinked(page: number, index: number): boolean {
    return this.#partial[index] === page || this.#previous[page]! >= 0
  }

  #linkPartial(page: number, index: number): void {
    if (page === this.#evacuating) return
    const head = this.#partial[index]!
    this.#next[page] = head
    this.#previous[page] = -1
    if (head >= 0) this.#previous[head] = page
    this.#partial[index] = page
  }

  #unlinkPartial(page: number, index: number): void {
    const next = this.#next[page]!
    const previous = this.#previous[page]!
    if (previous >= 0) this.#next[previous] = next
    else this.#partial[index] = next
    if (next >= 0) this.#previous[next] = previous
    this.#next[page] = -1
    this.#previous[page] = -1
  }
}

const EMPTY_WORDS = new Int32Array(0)
const EMPTY_BYTES = Buffer.alloc(0)
const EMPTY_VIEW = new DataView(new ArrayBuffer(0))

function hugeSize(bytes: number): number {
  return Math.ceil(bytes / HUGE_ROUND_BYTES) * HUGE_ROUND_BYTES
}
