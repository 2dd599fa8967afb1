import { Malformed, type Codec, type Reader, type Writer } from '../../core/index.ts'
import type { DetectorMessage, Life, Stamp } from './messages.ts'

// The first byte of a message or a journal record is a tag for its type. Tags are part of the format, and never reused.
// The only record, `life`, stores a process's incarnation: the number of times that it has started.
const messageTags = { heartbeat: 1, ask: 2, alive: 3, suspicions: 4 } as const
const recordTags = { life: 1 } as const

/** Encodes and decodes failure detector messages. Protocols that embed a detector use it too. */
export const detectorCodec: Codec<DetectorMessage, Life> = {
  protocol: 'failure-detectors',
  message: writeDetectorMessage,
  readMessage: readDetectorMessage,
  record: ({ incarnation }, out) => {
    out.u8(recordTags.life)
    out.u53(incarnation)
  },
  readRecord: (input) => {
    const type = input.u8()
    if (type !== recordTags.life) throw new Malformed(`unknown failure detector record type ${type}`)
    return { type: 'life', incarnation: input.u53() }
  },
  // A message that queued behind a bulk transfer could cause a false suspicion.
  urgency: () => 'urgent',
  // No message refers to a snapshot.
  attachment: () => undefined,
}

export function writeDetectorMessage(message: DetectorMessage, out: Writer): void {
  out.u8(messageTags[message.type])
  out.u53(message.incarnation)
  out.u53(message.sequence)
  if (message.type === 'suspicions') out.nodes(message.suspected)
}

export function readDetectorMessage(input: Reader): DetectorMessage {
  const type = input.u8()
  const stamp: Stamp = { incarnation: input.u53(), sequence: input.u53() }
  switch (type) {
    case messageTags.heartbeat:
      return { type: 'heartbeat', ...stamp }
    case messageTags.ask:
      return { type: 'ask', ...stamp }
    case messageTags.alive:
      return { type: 'alive', ...stamp }
    case messageTags.suspicions:
      return { type: 'suspicions', suspected: input.nodes(), ...stamp }
    default:
      throw new Malformed(`unknown failure detector message type ${type}`)
  }
}
