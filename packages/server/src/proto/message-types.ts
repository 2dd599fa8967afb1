import type { messages, methods, renamedFields } from './schema.ts'
import type { unlistedMessages } from './unlisted-messages.ts'

// The TypeScript types of the protobuf messages, derived from the tables in schema.ts. There, a field is
// `name: [number, type, oneof?]`. For example, `{ TTL: [1, 'int64'], keys: [2, 'bytes[]'] }` is decoded as
// `{ ttl: number; keys: readonly Uint8Array[] }`. A name is converted from snake_case to camelCase, unless
// `renamedFields` lists another name for it, as it does for `TTL`.

type Schema = typeof messages & typeof unlistedMessages

export type MessageName = keyof Schema

/** A message as it is read. An absent field has its default, which is undefined for a message or a field of a oneof. */
export type Decoded<Name extends MessageName> = {
  readonly [Key in keyof Schema[Name] as Property<Key>]: Value<Schema[Name][Key], 'decoded'> | Absent<Schema[Name][Key]>
}

/** A message as it is written. Any field may be left out. */
export type Encodable<Name extends MessageName> = {
  readonly [Key in keyof Schema[Name] as Property<Key>]?: Value<Schema[Name][Key], 'encodable'> | undefined
}

export type MethodPath = keyof typeof methods

/** The paths of the methods without streams. In the schema, a stream is `'stream Name'`, which is no `MessageName`. */
export type UnaryPath = {
  [Path in MethodPath]: (typeof methods)[Path] extends readonly [MessageName, MessageName] ? Path : never
}[MethodPath]

// The schema lists each method as `[request, response]`. These two types are the client's view of a call.
export type RequestOf<Path extends UnaryPath> = Encodable<(typeof methods)[Path][0]>
export type ResponseOf<Path extends UnaryPath> = Decoded<(typeof methods)[Path][1]>

/** A request as the server reads it, or one message of a streamed request. */
export type DecodedRequest<Path extends MethodPath> = Decoded<WithoutStream<(typeof methods)[Path][0]>>

type WithoutStream<Type> = Extract<Type extends `stream ${infer Name}` ? Name : Type, MessageName>

export type Member = Decoded<'Member'>
export type StatusResponse = Decoded<'StatusResponse'>

/** A field's name in TypeScript. */
type Property<Key> = Key extends keyof typeof renamedFields ? (typeof renamedFields)[Key] : CamelCase<Key>

type CamelCase<Key> = Key extends `${infer Head}_${infer Tail}` ? `${Head}${Capitalize<CamelCase<Tail>>}` : Key & string

/** The definition of a field that holds one message. Headers are excluded, because a missing one is read as empty. */
type MessageField = readonly [number: number, type: Exclude<MessageName, 'ResponseHeader'>]
type OneofField = readonly [number: number, type: string, oneof: string]

/**
 * What `Decoded` adds to a field's type for its absence. A message or a field of a oneof is then `undefined`. Any other
 * field has a default of its own type, so the result is `never`, which adds nothing to a union.
 */
type Absent<Field> = Field extends MessageField | OneofField ? undefined : never

/** The TypeScript type for a field's definition. `Form` says whether nested messages are 'decoded' or 'encodable'. */
type Value<Field, Form> = Field extends readonly [number, infer Type, string?] ? ListOrSingle<Type, Form> : never

type ListOrSingle<Type, Form> = Type extends `${infer Element}[]`
  ? readonly Single<Element, Form>[]
  : Single<Type, Form>

/** The type of a field that is not repeated, or of one element. */
type Single<Type, Form> = Type extends MessageName ? Nested<Type, Form> : ScalarValue<Type>

type Nested<Name extends MessageName, Form> = Form extends 'decoded' ? Decoded<Name> : Encodable<Name>

type ScalarValue<Type> = Type extends keyof NonNumbers ? NonNumbers[Type] : number

/** Enums and all other scalars are numbers. */
interface NonNumbers {
  bool: boolean
  bytes: Uint8Array
  string: string
  id: bigint
  leaseId: bigint
}
