/**
 * Reads and writes the fields that several encodings of log operations share.
 *
 * A command has up to three optional _parts_: its time, its idempotency key, and the identity of the remote client that
 * has sent it. A byte of flags says which parts are present, and those parts follow in that order.
 *
 * @module
 */
import type { Reader, Writer } from '../../core/index.ts'
import type { ClientCall } from '../system/clients.ts'
import type { CommandKey } from '../system/keys.ts'
import type { CallIdentity, Digest } from './operations.ts'

/** The bits that announce a command's optional parts. */
export const commandParts = { time: 1, key: 2, client: 4 } as const

interface Parts extends Pick<CallIdentity, 'key' | 'client'> {
  readonly time?: number | undefined
}

/** Returns the flags of the parts that are present. */
export function partsOf({ time, key, client }: Parts): number {
  let parts = 0
  if (time !== undefined) parts |= commandParts.time
  if (key !== undefined) parts |= commandParts.key
  if (client !== undefined) parts |= commandParts.client
  return parts
}

/** Writes the parts that are present, but not their flags. */
export function writeParts(out: Writer, { time, key, client }: Parts): void {
  if (time !== undefined) out.u53(time)

  if (key !== undefined) {
    out.text(key.name)
    out.u53(key.fingerprint)
    out.u53(key.time)
    out.u53(key.retention)
  }

  if (client !== undefined) {
    out.text(client.id)
    out.u53(client.sequence)
    out.u53(client.lowest)
    out.u53(client.since)
  }
}

// Each of the next three functions reads one part if the flags in `parts` announce it, and otherwise returns undefined.

export function readTime(input: Reader, parts: number): number | undefined {
  return (parts & commandParts.time) === 0 ? undefined : input.u53()
}

export function readKey(input: Reader, parts: number): CommandKey | undefined {
  if ((parts & commandParts.key) === 0) return undefined
  return { name: input.text(), fingerprint: input.u53(), time: input.u53(), retention: input.u53() }
}

export function readClient(input: Reader, parts: number): ClientCall | undefined {
  if ((parts & commandParts.client) === 0) return undefined
  return { id: input.text(), sequence: input.u53(), lowest: input.u53(), since: input.u53() }
}

/** Writes a member's checksum of its state. An encoding that also has `Digest.details` writes them after this. */
export function writeDigest(out: Writer, { member, index, sum, length }: Digest): void {
  out.text(member)
  out.u53(index)
  out.u32(sum)
  out.u53(length)
}

export function readDigest(input: Reader): Digest {
  return { member: input.text(), index: input.u53(), sum: input.u32(), length: input.u53() }
}

export function writeTexts(out: Writer, texts: readonly string[]): void {
  out.u32(texts.length)
  for (const text of texts) out.text(text)
}

export function readTexts(input: Reader): string[] {
  const texts: string[] = []
  const bytesPerItemMin = 1
  for (let left = input.count(bytesPerItemMin); left > 0; left--) texts.push(input.text())
  return texts
}

/** A later cluster level may append a field to an operation. Returns whether the operation that is being read has one. */
export function hasLaterField(input: Reader): boolean {
  return input.at < input.end
}
