import protobuf from 'protobufjs'
import { expect, test } from 'vitest'
import { partsOf, reflect, reflectedApi } from '../fixtures/etcd/reflection-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { methods } from '../fixtures/reference.ts'

// Goal: a tool can discover the whole API through reflection. Method: `reflect` sends requests to a new server, and
// returns the responses. `reflectedApi` builds the whole API from such responses, with the third-party protobufjs. It is
// compared with `methods`, the reference definition of the API that all tests use.

/** protobufjs changes the names that it reads from a text, and not those from a descriptor. */
function camelCase(name: string): string {
  return name.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase())
}

/** The relevant part of a type: its fields. */
function fieldsOf(type: protobuf.Type): unknown {
  return type.fieldsArray
    .map(({ name, id, type: text, resolvedType, repeated, partOf }) => ({
      name: camelCase(name),
      id,
      type: resolvedType === null ? text : resolvedType.fullName,
      values: resolvedType instanceof protobuf.Enum ? resolvedType.values : undefined,
      repeated,
      oneof: camelCase(partOf?.name ?? ''),
    }))
    .toSorted((a, b) => a.id - b.id)
}

test('every service is listed', async () => {
  const [response] = await reflect({ listServices: '*' })

  const { listServicesResponse } = response as { listServicesResponse: { service: { name: string }[] } }
  const listed = listServicesResponse.service.map(({ name }) => name)
  for (const { path } of methods) expect(listed).toContain(partsOf(path).service)
})

test('the files describe every method and message', async () => {
  const api = await reflectedApi()

  for (const { path, request, response } of methods) {
    const { service, method } = partsOf(path)
    const described = api.lookupService(service).methods[method]
    described?.resolve()
    expect(described?.resolvedRequestType?.fullName, path).toBe(request.fullName)
    expect(described?.resolvedResponseType?.fullName, path).toBe(response.fullName)
    for (const type of [request, response]) {
      expect(fieldsOf(api.lookupType(type.fullName)), type.fullName).toEqual(fieldsOf(type))
    }
  }
})

test('the files say which requests and responses are streamed', async () => {
  const api = await reflectedApi()
  const streamsOf = (service: string, method: string): object => {
    const described = api.lookupService(`etcdserverpb.${service}`).methods[method]
    return { request: described?.requestStream === true, response: described?.responseStream === true }
  }

  expect(streamsOf('Watch', 'Watch')).toEqual({ request: true, response: true })
  expect(streamsOf('Maintenance', 'Snapshot')).toEqual({ request: false, response: true })
  expect(streamsOf('KV', 'Put')).toEqual({ request: false, response: false })
})

test('an unknown name gets an error response, and the stream continues', async () => {
  const [unknownFile, unknownSymbol, unknownExtension, unknownType, empty, valid] = await reflect(
    { fileByFilename: 'rpc.proto' },
    { fileContainingSymbol: 'etcdserverpb.Nope', host: 'here' },
    { fileContainingExtension: { containingType: 'etcdserverpb.PutRequest', extensionNumber: 7 } },
    { allExtensionNumbersOfType: 'etcdserverpb.Nope' },
    {},
    { allExtensionNumbersOfType: 'etcdserverpb.PutRequest' },
  )

  for (const response of [unknownFile, unknownSymbol, unknownExtension, unknownType]) {
    expect(response).toMatchObject({ errorResponse: { errorCode: grpcCodes.notFound } })
  }
  expect(unknownSymbol).toMatchObject({
    validHost: 'here',
    originalRequest: { fileContainingSymbol: 'etcdserverpb.Nope' },
  })
  expect(empty).toMatchObject({ errorResponse: { errorCode: grpcCodes.invalidArgument } })
  expect(valid).not.toHaveProperty('errorResponse')
  expect(valid).toMatchObject({ allExtensionNumbersResponse: { baseTypeName: 'etcdserverpb.PutRequest' } })
})
