import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import protobuf from 'protobufjs'
import { expect, inject, test } from 'vitest'
import { gatewayRoutes } from '../etcd/rpcs.ts'
import { apiEnums, apiMessages, apiMethods } from './interface.ts'

// Goal: the schema matches the published .proto files. Method: protobufjs reads the files, and both sides are compared.

declare module 'vitest' {
  export interface ProvidedContext {
    /** The folder of each set of published data, by its name. */
    readonly published: Readonly<Record<string, string>>
  }
}

const protoFolder = inject('published')['interfaces'] ?? ''
/** The files import Google's standard definitions, which come with protobufjs. */
const protobufjsFolder = dirname(createRequire(import.meta.url).resolve('protobufjs/package.json'))
const root = new protobuf.Root()
root.resolvePath = (_, target): string =>
  join(target.startsWith('google/protobuf') ? protobufjsFolder : protoFolder, target)
root.loadSync(
  [
    'etcd/api/etcdserverpb/rpc.proto',
    'etcd/server/v3lockpb/v3lock.proto',
    'etcd/server/v3electionpb/v3election.proto',
    'grpc/health/v1/health.proto',
  ],
  { keepCase: true },
)
root.resolveAll()

/** The option `google.api.http` of a method, which gives its path in the JSON gateway, and perhaps a second one. */
interface HttpRule {
  readonly post: string
  readonly additional_bindings?: HttpRule
}

/** The methods of etcd's own packages. */
const publishedMethods = ['etcdserverpb', 'v3lockpb', 'v3electionpb']
  .flatMap((name) => root.define(name).nestedArray)
  .flatMap((item) => (item instanceof protobuf.Service ? item.methodsArray : []))

/**
 * Whether a name in our schema can be compared with the published files. Those files lack gRPC's reflection service,
 * and Synod's own load report (the names with `Load`, and `StoredPrefix`). They do have HealthList, but with a map
 * where our schema has a list.
 */
const isPublished = (name: string): boolean => !/grpc\.reflection\.|HealthList|[./]Load|StoredPrefix/.test(name)
/** The full name, without the leading dot that protobufjs adds. */
const nameOf = (item: protobuf.ReflectionObject | null): string | undefined => item?.fullName.slice(1)
const pathOf = (method: protobuf.Method): string => `/${nameOf(method.parent)}/${method.name}`

test('the methods and their messages match the published ones', () => {
  const ours = apiMethods()
    .filter(({ method }) => !method.startsWith('/grpc.') && isPublished(method))
    .map(({ method, isClientStreaming, request, isServerStreaming, response }) => ({
      path: method,
      isClientStreaming,
      request: request.name,
      isServerStreaming,
      response: response.name,
    }))
  const theirs = publishedMethods.map((method) => ({
    path: pathOf(method),
    isClientStreaming: method.requestStream === true,
    request: nameOf(method.resolvedRequestType),
    isServerStreaming: method.responseStream === true,
    response: nameOf(method.resolvedResponseType),
  }))

  expect(ours).toEqual(theirs)
})

test('the paths of the JSON gateway match the published ones', () => {
  // Both sides are lists of pairs: an HTTP path, and the gRPC method that it calls.
  const theirs = publishedMethods.flatMap((method) => {
    const options = (method.parsedOptions ?? []) as readonly Readonly<Record<string, HttpRule>>[]
    const rule = options.map((option) => option['(google.api.http)']).find((found) => found !== undefined)
    const bindings = [rule, rule?.additional_bindings].filter((binding) => binding !== undefined)
    return bindings.map(({ post }) => [post, pathOf(method)])
  })
  const publishedRoutes = [...gatewayRoutes].filter(([, { method }]) => isPublished(method))
  const ours = publishedRoutes.map(([path, { method }]) => [path, method])

  expect(Object.fromEntries(ours)).toEqual(Object.fromEntries(theirs))
})

test.each(apiMessages().filter(({ name }) => isPublished(name)))('message $name', ({ name, byNumber }) => {
  const ours = [...byNumber.values()].map(({ name: fieldName, number, repeated, oneof, type }) => {
    let typeName: string = type.kind
    if (type.kind === 'message') typeName = type.message().name
    else if (type.kind === 'enum') typeName = type.name
    return { fieldName, number, repeated, oneof, typeName }
  })
  const theirs = root.lookupType(name).fieldsArray.map((field) => ({
    fieldName: field.name,
    number: field.id,
    repeated: field.repeated,
    oneof: field.partOf?.name,
    typeName: nameOf(field.resolvedType) ?? field.type,
  }))

  expect(ours).toEqual(theirs)
})

test.each(apiEnums)('enum $name', ({ name, byName }) => {
  expect(Object.fromEntries(byName)).toEqual({ ...root.lookupEnum(name).values })
})
