import {
  crc32,
  formatVersions,
  Reader,
  Writer,
  type Codec,
  type SnapshotSource,
} from '../../packages/synod/src/core/index.ts'

/** One value of a format, with the means to encode and decode it. */
export interface Sample {
  /** Unique within its format. */
  readonly name: string
  /** The value that `decode` must return. */
  readonly value: unknown
  encode(version: number): Uint8Array
  /** Missing for bytes that are only signed or hashed. */
  readonly decode?: (bytes: Uint8Array, version: number) => unknown
  /** Messages are also encoded in earlier versions, for peers of earlier releases. */
  readonly isMessage?: boolean
}

/** Each file in `samples/` exports a list, `formats`. A format is checked against `golden/NAME/vVERSION.txt`. */
export interface Format {
  readonly name: string
  /** The version that this release writes. */
  readonly version: number
  readonly samples: readonly Sample[]
  /**
   * The format gains kinds without a new version. They are written only once every member has the feature, or earlier
   * releases ignore them.
   */
  readonly isExtensible?: boolean
}

/** At least one value of each kind, so that a kind without a sample is a compile error. */
export type Kinds<T extends { readonly type: string }> = {
  readonly [Type in T['type']]: readonly [Fields<T, Type>, ...Fields<T, Type>[]]
}

type Fields<T extends { readonly type: string }, Type> = T extends unknown
  ? Type extends T['type']
    ? Omit<T, 'type'>
    : never
  : never

/** The values with their names: `vote`, `vote 2`, and so on. */
export function valuesOf<T extends { readonly type: string }>(kinds: Kinds<T>): (readonly [string, T])[] {
  return Object.entries<readonly object[]>(kinds).flatMap(([type, values]) =>
    values.map((fields, i) => [i === 0 ? type : `${type} ${i + 1}`, { type, ...fields } as T] as const),
  )
}

/** Returns the `control` bytes that `write` produces. */
export function written(write: (out: Writer) => void): Uint8Array {
  const out = new Writer()
  write(out)
  return out.written.slice()
}

/** All pieces of a state machine's snapshot. */
export function snapshotBytes(source: SnapshotSource): Uint8Array {
  const pieces: Uint8Array[] = []
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece)
  source.close()
  return Buffer.concat(pieces)
}

/** For a format that stores its version as a `u32`. */
export function versionAt(offset: number, bytes: Uint8Array): number {
  return new Reader(bytes.subarray(offset)).u32()
}

/** Samples of records or messages. Their bytes are the length of `control` (`u32`), `control`, and `payload`. */
export function codecSamples<T extends { readonly type: string }>(
  what: 'record' | 'message',
  kinds: Kinds<T>,
  write: (value: T, out: Writer) => void,
  read: (input: Reader) => T,
): Sample[] {
  return valuesOf(kinds).map(([name, value]) => ({
    name: `${what} ${name}`,
    value,
    isMessage: what === 'message',
    encode(version) {
      const out = new Writer()
      out.version = version
      write(value, out)
      return Buffer.concat([written((all) => all.bytes(out.written)), ...out.payload])
    },
    decode(bytes, version) {
      const control = new Reader(bytes).bytes()
      const input = new Reader(control, bytes.subarray(4 + control.length), crc32, version)
      const decoded = read(input)
      input.done()
      return decoded
    },
  }))
}

/** The records and messages of a protocol. */
export function protocolFormat<Message extends { readonly type: string }, Durable extends { readonly type: string }>(
  codec: Codec<Message, Durable>,
  records: NoInfer<Kinds<Durable>>,
  messages: NoInfer<Kinds<Message>>,
): Format {
  const samples = [
    ...codecSamples('record', records, codec.record.bind(codec), codec.readRecord.bind(codec)),
    ...codecSamples('message', messages, codec.message.bind(codec), codec.readMessage.bind(codec)),
  ]
  return { name: codec.protocol, version: formatVersions.highest, samples }
}
