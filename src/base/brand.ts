/** A branded type: not every string can be passed where a node id is wanted. It costs nothing at run time. */

declare const brand: unique symbol
type Brand<T, Name extends string> = T & {readonly [brand]: Name}

/** 40 lower-case hex digits; names a node for as long as its data dir lives. */
export type NodeId = Brand<string, 'NodeId'>
