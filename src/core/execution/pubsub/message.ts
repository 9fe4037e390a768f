/**
 * A published message, and its frame in the packets between nodes (relay.ts). Little-endian:
 *
 *   channelLength u32, messageLength u32, run u8, [id], [publisher, generation u32], channel, message
 *
 * The two highest bits of channelLength are the audience. `run` is 0 without an id, 1 in the first attempt of a
 * request, and 2 in a later one, plus 4 with a publisher.
 */
import {MESSAGE_ID_BYTES, type Publisher} from '../../../protocol/message-ids.ts'

/** The subscribers that a message is for. Only the first three audiences reach other nodes. */
export const TO_ALL = 0
export const TO_STANDALONE = 1
export const TO_STANDALONE_SHARD = 2
export const TO_CLUSTER_PORT = 3
export const TO_CLUSTER_SHARD = 4

const LENGTHS_BYTES = 8
const AUDIENCE_SHIFT = 30
const LENGTH_MASK = (1 << AUDIENCE_SHIFT) - 1
const FIRST_RUN = 1
const LATER_RUN = 2
const HAS_PUBLISHER = 4
const GENERATION_BYTES = 4
const PUBLISHER_BYTES = MESSAGE_ID_BYTES + GENERATION_BYTES

export interface Message {
  readonly channel: Buffer
  readonly payload: Buffer
  readonly audience: number
  /** The message's id (protocol/message-ids.ts), or empty if it has none. */
  readonly id: string
  /** An earlier attempt of the request may have published the message too. */
  readonly isRepeat: boolean
  /** Null unless the message has an id. */
  readonly publisher: Publisher | null
}

export function encodeFrame({channel, payload, audience, id, isRepeat, publisher}: Message): Buffer {
  const channelAt = LENGTHS_BYTES + 1 + id.length + (publisher ? PUBLISHER_BYTES : 0)
  const frame = Buffer.allocUnsafe(channelAt + channel.length + payload.length)
  frame.writeInt32LE(channel.length | (audience << AUDIENCE_SHIFT), 0)
  frame.writeUInt32LE(payload.length, 4)
  frame[LENGTHS_BYTES] = id === '' ? 0 : (isRepeat ? LATER_RUN : FIRST_RUN) | (publisher ? HAS_PUBLISHER : 0)
  if (id !== '') frame.write(id + (publisher?.id ?? ''), LENGTHS_BYTES + 1, 'latin1')
  if (publisher) frame.writeUInt32LE(publisher.generation, channelAt - GENERATION_BYTES)
  frame.set(channel, channelAt)
  frame.set(payload, channelAt + channel.length)
  return frame
}

/** Decodes frames without copying: the messages point into `frames`. A truncated last frame is skipped. */
export function decodeFrames(frames: Buffer): Message[] {
  const messages: Message[] = []
  const headBytes = LENGTHS_BYTES + 1
  for (let at = 0; at + headBytes <= frames.length;) {
    const word = frames.readInt32LE(at)
    const run = frames[at + LENGTHS_BYTES]!
    const publisherAt = at + headBytes + (run === 0 ? 0 : MESSAGE_ID_BYTES)
    const channelAt = publisherAt + (run & HAS_PUBLISHER ? PUBLISHER_BYTES : 0)
    const payloadAt = channelAt + (word & LENGTH_MASK)
    const end = payloadAt + frames.readUInt32LE(at + 4)
    if (end > frames.length) break
    messages.push({
      channel: frames.subarray(channelAt, payloadAt),
      payload: frames.subarray(payloadAt, end),
      audience: word >>> AUDIENCE_SHIFT,
      id: frames.toString('latin1', at + headBytes, publisherAt),
      isRepeat: (run & LATER_RUN) !== 0,
      publisher: run & HAS_PUBLISHER ? readPublisher(frames, publisherAt) : null,
    })
    at = end
  }
  return messages
}

function readPublisher(frames: Buffer, at: number): Publisher {
  const generationAt = at + MESSAGE_ID_BYTES
  return {id: frames.toString('latin1', at, generationAt), generation: frames.readUInt32LE(generationAt)}
}
