/**
 * The entry point of the record codec. layout.ts describes a record's bytes, batch.ts a frame's bytes, and op.ts what a
 * record does. To write, use `Change` and `RecordWriter`. To read, use `readFrame`, then `FrameChain` and `checkFrame`,
 * then `RecordCursor`. `walkFrames` does all of these.
 */
export {FRAME_HEAD_BYTES, readFrame, sealFrame, type Frame, type FrameVerdict} from './batch.ts'
export {Change} from './change.ts'
export {RecordCursor} from './cursor.ts'
export {checkFrame, FrameChain} from './frames/frame-chain.ts'
export {walkFrames, walkSealed} from './frames/frame-walk.ts'
export {NO_EXPIRY, type Fault} from './layout.ts'
export {LongFrame} from './frames/long-frame.ts'
export {PartsPacker, PartsReader} from './parts.ts'
export {RecordPicker} from './record-picker.ts'
export {RecordWriter} from './writer.ts'
