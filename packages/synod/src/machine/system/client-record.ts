/**
 * What the replicated state remembers of one client of `connect()`, so that a retried call is not applied again.
 *
 * Two kinds of numbers appear here. A client counts its own calls with _sequence numbers_. The cluster counts the
 * commands of all clients with _command numbers_.
 *
 * A record is stored as one text, with tabs between its fields: the `id`, the `floor`, `lowest`, and then the sequence
 * number and the outcome of each call. With → for a tab, `c1→0→3→3→"ok"→4→17` is the client c1, with
 * `floor` 0 and `lowest` 3. Its call 3 returned "ok", and its call 4 returned 17.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'

export interface ClientRecord {
  readonly id: string
  /**
   * A command number. The record has seen all of the client's commands after it. Only a limited number of records are
   * kept, so earlier commands may have been in a previous record of this client, which was evicted.
   */
  readonly floor: number
  /** The command number of this client's latest command, or 0 before the first. It is not in the stored text. */
  latest: number
  /** The client no longer waits for any call with a lower sequence number. */
  lowest: number
  /** The encoded outcomes, by the sequence numbers of their calls. */
  readonly outcomes: Map<number, string>
  /**
   * Under PBFT, a hash of each call that this process has applied, by sequence number. It tells the real call from one
   * that a faulty member has forged with the same number. It is not replicated.
   */
  digests?: Map<number, string>
  /** Caches the record's stored form. It is cleared when the record changes. */
  text: string | undefined
}

export function newRecord(id: string, floor: number): ClientRecord {
  return { id, floor, latest: 0, lowest: 0, outcomes: new Map(), text: undefined }
}

export function textOf(record: ClientRecord): string {
  if (record.text === undefined) {
    const sequencesAndOutcomes = [...record.outcomes].flat()
    record.text = [record.id, record.floor, record.lowest, ...sequencesAndOutcomes].join('\t')
  }
  return record.text
}

/**
 * Reads a result of `textOf`, or throws `Malformed`. The returned record has no outcomes yet. The caller adds them
 * itself, because it counts them toward a limit on the total length of all outcomes.
 */
export function parseRecord(text: string): { record: ClientRecord; outcomes: [sequence: number, outcome: string][] } {
  const [id = '', floor, lowest, ...rest] = text.split('\t')
  const record = { id, floor: parseCount(floor), latest: 0, lowest: parseCount(lowest), outcomes: new Map(), text }

  const outcomes: [number, string][] = []
  for (let at = 0; at < rest.length; at += 2) outcomes.push([parseCount(rest[at]), rest[at + 1] ?? ''])
  return { record, outcomes }
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

export function parseCount(text: string | undefined): number {
  if (!isCount(Number(text))) throw new Malformed('it has an invalid number')
  return Number(text)
}
