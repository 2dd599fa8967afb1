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

const protos = inject('published')['interfaces'] ?? ''
const wellKnown = dirname(createRequire(import.meta.url).resolve('protobufjs/package.json'))
const root = new protobuf.Root()
root.resolvePath = (_, target): string => join(target.startsWith('google/protobuf') ? wellKnown : protos, target)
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

interface HttpRule {
  readonly post: string
  readonly additional_bindings?: HttpRule
}

/** The methods in the published files. */
const published = ['etcdserverpb', 'v3lockpb', 'v3electionpb']
  .flatMap((name) => root.define(name).nestedArray)
  .flatMap((item) => (item instanceof protobuf.Service ? item.methodsArray : []))

/**
 * Whether a name in our schema can be compared with the published files. Those files lack gRPC's reflection service and
 * the load report. They do have HealthList, but with a map where our schema has a list.
 */
const isPublished = (name: string): boolean => !/grpc\.reflection\.|HealthList|[./]Load|StoredPrefix/.test(name)
const nameOf = (item: protobuf.ReflectionObject | null): string | undefined => item?.fullName.slice(1)
const pathOf = (method: protobuf.Method): string => `/${nameOf(method.parent)}/${method.name}`

test('the methods and their messages match the published ones', () => {
  const ours = apiMethods()
    .filter(({ method }) => !method.startsWith('/grpc.') && isPublished(method))
    .map(({ method, isClientStreaming, request, isServerStreaming, response }) => [
      method,
      isClientStreaming,
      request.name,
      isServerStreaming,
      response.name,
    ])
  const theirs = published.map((method) => [
    pathOf(method),
    method.requestStream === true,
    nameOf(method.resolvedRequestType),
    method.responseStream === true,
    nameOf(method.resolvedResponseType),
  ])

  expect(ours).toEqual(theirs)
})

test('the paths of the JSON gateway match the published ones', () => {
  const paths = published.flatMap((method) => {
    const options = (method.parsedOptions ?? []) as readonly Readonly<Record<string, HttpRule>>[]
    const rule = options.map((option) => option['(google.api.http)']).find((found) => found !== undefined)
    const bindings = [rule, rule?.additional_bindings].filter((binding) => binding !== undefined)
    return bindings.map(({ post }) => [post, pathOf(method)])
  })
  const ours = [...gatewayRoutes].filter(([, { method }]) => isPublished(method))

  expect(Object.fromEntries(ours.map(([path, { method }]) => [path, method]))).toEqual(Object.fromEntries(paths))
})

test.each(apiMessages().filter(({ name }) => isPublished(name)))('message $name', ({ name, byNumber }) => {
  const ours = [...byNumber.values()].map(({ name: field, number, repeated, oneof, type }) => {
    let typeName: string = type.kind
    if (type.kind === 'message') typeName = type.message().name
    else if (type.kind === 'enum') typeName = type.name
    return [field, number, repeated, oneof, typeName]
  })
  const { fieldsArray } = root.lookupType(name)

  expect(ours).toEqual(
    fieldsArray.map((field) => [
      field.name,
      field.id,
      field.repeated,
      field.partOf?.name,
      nameOf(field.resolvedType) ?? field.type,
    ]),
  )
})

test.each(apiEnums)('enum $name', ({ name, byName }) => {
  expect(Object.fromEntries(byName)).toEqual({ ...root.lookupEnum(name).values })
})
