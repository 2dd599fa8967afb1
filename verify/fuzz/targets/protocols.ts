import { globSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { formatVersions, Malformed, Reader, Writer, type Codec } from '../../../packages/synod/src/core/index.ts'
import { written } from '../../formats/format.ts'
import { joined, mutate } from '../draw.ts'
import { accepts, checkRoundTrip, type Target, type Targets } from '../target.ts'
import { samplesOf } from './formats.ts'

type AnyCodec = Codec<unknown, unknown>

const files = globSync('packages/synod/src/protocols/*/codec.ts').toSorted()
const modules = await Promise.all(files.map(async (file) => (await import(pathToFileURL(file).href)) as object))
const codecs = modules.flatMap((module) => Object.values(module).filter(isCodec))

function isCodec(value: unknown): value is AnyCodec {
  return typeof value === 'object' && value !== null && 'readMessage' in value && 'readRecord' in value
}

/** Samples and inputs are the length of `control`, `control`, and `payload`. */
function join(control: Uint8Array, ...payload: readonly Uint8Array[]): Uint8Array {
  return joined(
    written((out) => out.bytes(control)),
    ...payload,
  )
}

function split(bytes: Uint8Array): [control: Uint8Array, payload: Uint8Array] {
  const control = new Reader(bytes).bytes()
  return [control, bytes.subarray(4 + control.length)]
}

/** Members store and forward what they have decoded, so it must be encodable too. */
function survives(
  input: Uint8Array,
  version: number,
  read: (input: Reader) => unknown,
  write: (value: unknown, out: Writer) => void,
): boolean {
  const decode = (bytes: Uint8Array): unknown => {
    const reader = new Reader(...split(bytes), undefined, version)
    const value = read(reader)
    reader.done()
    return value
  }

  const encode = (value: unknown): Uint8Array => {
    const out = new Writer()
    out.version = version
    write(value, out)
    return join(out.written, ...out.payload)
  }

  return accepts(() => checkRoundTrip(decode(input), (value) => decode(encode(value))), Malformed)
}

function targetOf(codec: AnyCodec): Target {
  const samples = samplesOf(codec.protocol).map(split)
  const controls = samples.map(([control]) => control)
  const readMessage = (input: Reader): unknown => {
    const message = codec.readMessage(input)
    codec.urgency(message)
    codec.attachment(message)
    return message
  }

  return {
    input(draw) {
      const [control, payload] = draw.of(samples)
      return join(mutate(draw, control, controls), draw.chance(0.9) ? payload : mutate(draw, payload, controls))
    },
    run(input, draw) {
      const version = formatVersions.highest - draw.below(formatVersions.highest - formatVersions.lowest + 1)
      const isMessage = survives(input, version, readMessage, codec.message.bind(codec))
      const isRecord = survives(input, version, codec.readRecord.bind(codec), codec.record.bind(codec))
      return isMessage || isRecord
    },
  }
}

/** Every codec that a protocol's `codec.ts` exports. Loading this fails for a codec without samples in verify/formats. */
export const protocolTargets: Targets = Object.fromEntries(codecs.map((codec) => [codec.protocol, targetOf(codec)]))
