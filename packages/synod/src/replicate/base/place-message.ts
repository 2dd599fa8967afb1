/**
 * The message in which members with an archive tell each other where they run. ../archive/places.ts uses it.
 *
 * @module
 */
import { Reader, Writer } from '../../core/index.ts'
import { readTexts, writeTexts } from '../../machine/index.ts'

export interface PlaceMessage {
  readonly wantsResponse: boolean
  readonly places: readonly string[]
}

/** A member that understands the message publishes this feature. Synod 0.5.0 would log a warning about it. */
export const placesFeature = 'archive-places'

/** The messages about commands and writes have lower numbers. */
const kind = 48

export function isPlaceMessage(bytes: Uint8Array): boolean {
  return bytes[0] === kind
}

export function encodePlaceMessage({ wantsResponse, places }: PlaceMessage): Uint8Array {
  const out = new Writer()
  out.u8(kind)
  out.flag(wantsResponse)
  writeTexts(out, places)
  return out.written
}

/** Throws `Malformed`. */
export function decodePlaceMessage(bytes: Uint8Array): PlaceMessage {
  const input = new Reader(bytes.subarray(1))
  return { wantsResponse: input.flag(), places: readTexts(input) }
}
