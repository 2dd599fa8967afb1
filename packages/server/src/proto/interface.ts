import type { MethodPath } from './message-types.ts'
import { enums, firstOwnField, messages, methods, renamedFields, scalars } from './schema.ts'
import { unlistedMessages } from './unlisted-messages.ts'

// schema.ts defines etcd's API in compact tables, where types refer to each other by name. This file converts the
// tables into linked objects, for the codec, the JSON gateway and gRPC reflection. Each message is converted when it is
// first used.
//
// Synod has added fields to some of etcd's messages. The codec uses those fields, but JSON and reflection omit them.

export interface Message {
  /** The fully qualified name. */
  readonly name: string
  /** All fields, including Synod's own, in the order of their numbers. */
  readonly fields: readonly Field[]
  /** Only etcd's fields. Each is listed under both its `name` and its `jsonName`. */
  readonly byName: ReadonlyMap<string, Field>
  /** Only etcd's fields, by number. */
  readonly byNumber: ReadonlyMap<number, Field>
}

export interface Field {
  /** The name in the .proto file, such as `range_end`. */
  readonly name: string
  /** The name without underscores, such as `rangeEnd`. */
  readonly jsonName: string
  /** The name in TypeScript. It equals `jsonName`, except that, for example, `TTL` becomes `ttl`. */
  readonly property: string
  readonly number: number
  readonly type: Scalar | EnumType | MessageType
  readonly repeated: boolean
  /** The name of the oneof that the field belongs to, if any. At most one field of a oneof is set. */
  readonly oneof: string | undefined
}

export interface Scalar {
  /** The protobuf type. */
  readonly kind: (typeof scalars)[keyof typeof scalars]
  /** The type as schema.ts names it, such as `leaseId`, which also decides its type in TypeScript. */
  readonly name: keyof typeof scalars
}

export interface EnumType {
  readonly kind: 'enum'
  /** The fully qualified name, including the enclosing message. */
  readonly name: string
  readonly byName: ReadonlyMap<string, number>
  readonly byNumber: ReadonlyMap<number, string>
}

export interface MessageType {
  readonly kind: 'message'
  /** A function, because messages contain each other. */
  readonly message: () => Message
}

/** One method of a service. */
export interface Method {
  /** The gRPC path, such as `/etcdserverpb.KV/Range`. */
  readonly method: string
  readonly request: Message
  readonly response: Message
  /** Whether the client may send any number of requests. */
  readonly isClientStreaming: boolean
  readonly isServerStreaming: boolean
}

type FieldDefinition = readonly [number: number, type: string, oneof?: string]

const definitions: Readonly<Record<string, Readonly<Record<string, FieldDefinition>>>> = {
  ...messages,
  ...unlistedMessages,
}
const propertyNames: Readonly<Record<string, string>> = renamedFields
/** The messages that have been converted so far. */
const converted = new Map<string, Message>()

// Reflection has two versions, whose messages differ only in their package. The schema defines them once, for v1, and
// the v1alpha messages are derived by replacing the package in their names.
const v1 = 'grpc.reflection.v1.'
const v1alpha = 'grpc.reflection.v1alpha.'

export const apiEnums: readonly EnumType[] = Object.entries(enums).map(([name, values]) => ({
  kind: 'enum',
  name: fullName(name),
  byName: new Map(Object.entries(values)),
  byNumber: new Map(Object.entries(values).map(([value, number]) => [number, value])),
}))

/** The messages that reflection describes. */
export function apiMessages(): Message[] {
  const names = Object.keys(messages)
  // Reflection's own messages are listed twice, for v1 and for v1alpha.
  const v1alphaNames = names.filter((name) => name.includes(v1)).map((name) => name.replace(v1, v1alpha))
  return [...new Set([...names, ...v1alphaNames])].map(message)
}

export function apiMethods(): Method[] {
  return (Object.keys(methods) as MethodPath[]).map(method)
}

export function method(path: MethodPath): Method {
  // The schema has the names of both messages, each preceded by `stream ` if that side is a stream.
  const [request, response] = methods[path]
  return {
    method: path,
    request: message(request.replace('stream ', '')),
    response: message(response.replace('stream ', '')),
    isClientStreaming: request.startsWith('stream '),
    isServerStreaming: response.startsWith('stream '),
  }
}

/** The message with this name. The default package is `etcdserverpb`. */
export function message(name: string): Message {
  const found = converted.get(name) ?? convertMessage(name)
  converted.set(name, found)
  return found
}

/** Adds the default package. A name that begins with a lower-case letter already has a package. */
function fullName(name: string): string {
  return /^[a-z]/.test(name) ? name : `etcdserverpb.${name}`
}

function convertMessage(name: string): Message {
  const definition = definitions[name.replace(v1alpha, v1)]
  if (definition === undefined) throw new Error(`the schema has no message ${name}`)

  const fields = Object.entries(definition).map(([fieldName, [number, type, oneof]]): Field => {
    const jsonName = fieldName.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase())
    // `[]` after a type makes the field repeated.
    const elementType = type.replace('[]', '')
    // A v1alpha message refers to the v1alpha versions of other messages.
    const typeName = name.startsWith(v1alpha) ? elementType.replace(v1, v1alpha) : elementType
    return {
      name: fieldName,
      jsonName,
      property: propertyNames[fieldName] ?? jsonName,
      number,
      type: typeOf(typeName),
      repeated: elementType !== type,
      oneof,
    }
  })

  // Synod's own fields are numbered from `firstOwnField` on.
  const etcdFields = fields.filter(({ number }) => number < firstOwnField)
  return {
    name: fullName(name),
    fields,
    byName: new Map(etcdFields.flatMap((field) => [[field.name, field] as const, [field.jsonName, field] as const])),
    byNumber: new Map(etcdFields.map((field) => [field.number, field])),
  }
}

function typeOf(name: string): Field['type'] {
  if (isScalar(name)) return { kind: scalars[name], name }

  const enumType = apiEnums.find((candidate) => candidate.name === fullName(name))
  return enumType ?? { kind: 'message', message: () => message(name) }
}

function isScalar(name: string): name is Scalar['name'] {
  return Object.hasOwn(scalars, name)
}
