import {
  assert,
  crc32,
  decodeUtf8,
  encodeUtf8,
  isPlainObject,
  Malformed,
  messageOf,
  type Codec,
  type Command,
} from '../../core/index.ts'
import type { Json } from '../plan/plan.ts'

/** Increase this whenever an older reader would misread the format. */
const version = 1

/**
 * Returns a codec that encodes messages and records as JSON, after a version byte. A value that JSON would lose or
 * change, such as a Map, a Uint8Array, NaN or a class instance, fails an assertion that names its path.
 */
export function jsonCodec<Message, Durable>(): Codec<Message, Durable> {
  const write: Codec<unknown, unknown>['message'] = (value, out) => {
    assertPlain(value, '')
    out.u8(version)
    out.text(JSON.stringify(value))
  }

  const read: Codec<unknown, unknown>['readMessage'] = (input) => {
    const found = input.u8()
    if (found !== version)
      throw new Malformed(`the JSON encoding has version ${found}, but this release reads version ${version}`)

    return parseJson(input.text())
  }

  return {
    protocol: 'json',
    message: write,
    readMessage: (input) => read(input) as Message,
    record: write,
    readRecord: (input) => read(input) as Durable,
    // A codec can send large messages over a separate channel, or with a file attached. This one does neither.
    urgency: () => 'urgent',
    attachment: () => undefined,
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Malformed(`not JSON: ${messageOf(error)}`)
  }
}

/**
 * Asserts that JSON preserves the value. The only change allowed is that undefined fields disappear. `path` locates the
 * value for the error message, as in `.entries[2]`, and is empty at the top level.
 */
function assertPlain(value: unknown, path: string): void {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return
    case 'number': {
      const isEncodable = Number.isFinite(value) && !Object.is(value, -0)
      assert(isEncodable, `JSON cannot encode NaN, Infinity or -0${pathText(path)}`)
      return
    }
    case 'object': {
      if (value === null) return
      if (Array.isArray(value)) {
        value.forEach((item, i) => assertPlain(item, `${path}[${i}]`))
        return
      }

      assert(isPlainObject(value), `JSON cannot encode the value${pathText(path)}: use a plain object or an array`)
      for (const [name, field] of Object.entries(value)) if (field !== undefined) assertPlain(field, `${path}.${name}`)
      return
    }
    case 'undefined':
    case 'bigint':
    case 'symbol':
    case 'function':
      assert(false, `JSON cannot encode a value of type ${typeof value}${pathText(path)}`)
  }
}

function pathText(path: string): string {
  return path === '' ? '' : ` at ${path}`
}

/**
 * Wraps a JSON value in a `Command`, which a protocol reports as its decision with `env.decide`. The fields that would
 * identify a client's request, `origin` and `sequence`, are constant, so equal values give equal commands.
 */
export function jsonCommand(value: Json): Command {
  const bytes = encodeUtf8(JSON.stringify(value))
  return { origin: '', sequence: 0, checksum: crc32(bytes), bytes }
}

/** Returns the value that was passed to `jsonCommand`, or undefined if the command does not contain JSON. */
export function jsonOf(command: Command): Json | undefined {
  try {
    return JSON.parse(decodeUtf8(command.bytes)) as Json
  } catch {
    return undefined
  }
}

/** Returns a command's bytes as text, or undefined if they are not UTF-8 or have control characters. */
export function textOf(command: Command): string | undefined {
  const text = decodeUtf8(command.bytes)
  // Decoding replaces invalid bytes with U+FFFD.
  return /[\p{Cc}\uFFFD]/u.test(text) ? undefined : text
}
