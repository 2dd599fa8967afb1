import type { MethodPath } from './message-types.ts'
import { enums, firstOwnField, messages, methods, renamedFields, scalars, unlistedMessages } from './schema.ts'

// Turns the tables in schema.ts into objects that refer to each other, for the codec, the JSON gateway and reflection.
// A message is resolved when it is first used.

export interface Message {
  /** The fully qualified name. */
  readonly name: string
  /** All fields, in the order of their numbers. */
  readonly fields: readonly Field[]
  /** The fields that etcd has too, by `name` and by `jsonName`. */
  readonly byName: ReadonlyMap<string, Field>
  /** The same fields by number. */
  readonly byNumber: ReadonlyMap<number, Field>
}

export interface Field {
  /** As in the .proto file. */
  readonly name: string
  /** In lowerCamelCase. */
  readonly jsonName: string
  /** The name in TypeScript. */
  readonly property: string
  readonly number: number
  readonly type: Scalar | EnumType | MessageType
  readonly repeated: boolean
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
  /** `/etcdserverpb.KV/Range`. */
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
const properties: Readonly<Record<string, string>> = renamedFields
const resolved = new Map<string, Message>()

/** The older version of reflection has the same messages in a package of its own. */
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
  const v1alphaNames = names.map((name) => name.replace(v1, v1alpha))
  return [...new Set([...names, ...v1alphaNames])].map(message)
}

export function apiMethods(): Method[] {
  return (Object.keys(methods) as MethodPath[]).map(method)
}

export function method(path: MethodPath): Method {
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
  const found = resolved.get(name) ?? resolve(name)
  resolved.set(name, found)
  return found
}

/** Adds the default package. A name that begins with a lower-case letter already has a package. */
function fullName(name: string): string {
  return /^[a-z]/.test(name) ? name : `etcdserverpb.${name}`
}

function resolve(name: string): Message {
  const definition = definitions[name.replace(v1alpha, v1)]
  if (definition === undefined) throw new Error(`the schema has no message ${name}`)

  const fields = Object.entries(definition).map(([field, [number, type, oneof]]): Field => {
    const jsonName = field.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase())
    const elementType = type.replace('[]', '')
    return {
      name: field,
      jsonName,
      property: properties[field] ?? jsonName,
      number,
      type: typeOf(name.startsWith(v1alpha) ? elementType.replace(v1, v1alpha) : elementType),
      repeated: elementType !== type,
      oneof,
    }
  })

  // Synod's own fields are numbered from `firstOwnField`. JSON and reflection leave them out.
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
