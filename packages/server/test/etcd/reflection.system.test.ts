import protobuf from 'protobufjs'
import descriptor from 'protobufjs/ext/descriptor/index.js'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { methods } from '../fixtures/reference.ts'
import { startedNode } from '../fixtures/started-node.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: a tool can discover the whole API through reflection. Method: a third-party descriptor reader builds the API
// from the responses, and it is compared with the one that the tests use.

/** Sends the requests on one reflection stream, and returns their responses. */
async function reflect(...requests: Json[]): Promise<Json[]> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const stream = client.stream('ServerReflection/ServerReflectionInfo')

  const responses: Json[] = []
  for (const request of requests) {
    stream.send(request)
    responses.push((await stream.next()) as Json)
  }

  stream.closeSend()
  expect(await stream.next()).toMatchObject({ code: grpcCodes.ok })
  return responses
}

/** The encoded file descriptors in a response. */
function filesOf(response: Json): Uint8Array[] {
  const { fileDescriptorResponse } = response as { fileDescriptorResponse: { fileDescriptorProto: string[] } }
  return fileDescriptorResponse.fileDescriptorProto.map((encoded) => Buffer.from(encoded, 'base64'))
}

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

/** Splits a path such as `/etcdserverpb.KV/Put`. */
function partsOf(path: string): { service: string; method: string } {
  const [, service = '', method = ''] = path.split('/')
  return { service, method }
}

/** Asks for the files of all services, by every kind of name, and builds the API that they describe. */
async function reflectedApi(): Promise<protobuf.Root> {
  const responses = await reflect(
    { fileContainingSymbol: 'etcdserverpb.KV' },
    { fileContainingSymbol: 'v3lockpb.LockRequest' },
    { fileContainingSymbol: 'v3electionpb.Election.Observe' },
    { fileByFilename: 'grpc.health.v1.proto' },
    { fileByFilename: 'grpc.reflection.v1.proto' },
    ...methods.map(({ path }) => ({ fileContainingSymbol: partsOf(path).service })),
  )
  // Several responses contain the same file.
  const filesByContent = new Map(
    responses.flatMap(filesOf).map((bytes) => [Buffer.from(bytes).toString('latin1'), bytes]),
  )

  // Encode the files as a `FileDescriptorSet`, which repeats them in its field 1. The wire type 2 stands for bytes.
  const set = protobuf.Writer.create()
  const fileFieldTag = (1 << 3) | 2
  for (const bytes of filesByContent.values()) set.uint32(fileFieldTag).bytes(bytes)

  // The extension of protobufjs adds this function, without a type.
  const { fromDescriptor } = protobuf.Root as unknown as { fromDescriptor: (set: object) => protobuf.Root }
  const root = fromDescriptor(descriptor.FileDescriptorSet.decode(set.finish()))
  root.resolveAll()
  return root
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
