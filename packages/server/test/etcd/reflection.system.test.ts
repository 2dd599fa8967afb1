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
    responses.push(Object(await stream.next()))
  }

  stream.closeSend()
  expect(await stream.next()).toMatchObject({ code: grpcCodes.ok })
  return responses
}

function filesOf(response: Json | undefined): Uint8Array[] {
  const { fileDescriptorResponse } = Object(response) as { fileDescriptorResponse: { fileDescriptorProto: string[] } }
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

test('the files describe every method and message', async () => {
  const [list, ...files] = await reflect(
    { listServices: '*' },
    { fileContainingSymbol: 'etcdserverpb.KV' },
    { fileContainingSymbol: 'v3lockpb.LockRequest' },
    { fileContainingSymbol: 'v3electionpb.Election.Observe' },
    { fileByFilename: 'grpc.health.v1.proto' },
    { fileByFilename: 'grpc.reflection.v1.proto' },
    ...methods.map(({ path }) => ({ fileContainingSymbol: path.split('/')[1] ?? '' })),
  )

  const { service } = (Object(list) as { listServicesResponse: { service: { name: string }[] } }).listServicesResponse
  expect(service.map(({ name }) => name)).toEqual(
    expect.arrayContaining([...new Set(methods.map(({ path }) => path.split('/')[1]))]),
  )

  const byContent = new Map(files.flatMap(filesOf).map((bytes) => [Buffer.from(bytes).toString('latin1'), bytes]))
  const distinctFiles = [...byContent.values()]

  // The extension of protobufjs adds this function, without a type.
  const { fromDescriptor } = protobuf.Root as unknown as { fromDescriptor: (set: object) => protobuf.Root }
  // Encode the files as a `FileDescriptorSet`, which repeats them in its field 1. The wire type 2 stands for bytes.
  const set = protobuf.Writer.create()
  const fileFieldTag = (1 << 3) | 2
  for (const bytes of distinctFiles) set.uint32(fileFieldTag).bytes(bytes)
  const root = fromDescriptor(descriptor.FileDescriptorSet.decode(set.finish()))
  root.resolveAll()

  for (const { path, request, response } of methods) {
    const [, name = '', method = ''] = path.split('/')
    const described = root.lookupService(name).methods[method]
    described?.resolve()
    expect(described?.resolvedRequestType?.fullName, path).toBe(request.fullName)
    expect(described?.resolvedResponseType?.fullName, path).toBe(response.fullName)
    for (const type of [request, response]) {
      expect(fieldsOf(root.lookupType(type.fullName)), type.fullName).toEqual(fieldsOf(type))
    }
  }

  // Whether the request and the response are streamed.
  const kinds = ['Watch.Watch', 'Maintenance.Snapshot', 'KV.Put'].map((symbol) => {
    const [serviceName = '', method = ''] = symbol.split('.')
    const { requestStream = false, responseStream = false } =
      root.lookupService(`etcdserverpb.${serviceName}`).methods[method] ?? {}
    return [requestStream, responseStream]
  })
  expect(kinds).toEqual([
    [true, true],
    [false, true],
    [false, false],
  ])
})

test('an unknown name gets an error response, and the stream continues', async () => {
  const responses = await reflect(
    { fileByFilename: 'rpc.proto' },
    { fileContainingSymbol: 'etcdserverpb.Nope', host: 'here' },
    { fileContainingExtension: { containingType: 'etcdserverpb.PutRequest', extensionNumber: 7 } },
    { allExtensionNumbersOfType: 'etcdserverpb.Nope' },
    {},
    { allExtensionNumbersOfType: 'etcdserverpb.PutRequest' },
  )

  const codes = responses.map(
    (response) => (Object(response) as { errorResponse?: { errorCode: number } }).errorResponse?.errorCode,
  )
  const { notFound, invalidArgument } = grpcCodes
  expect(codes).toEqual([notFound, notFound, notFound, notFound, invalidArgument, undefined])
  expect(responses[1]).toMatchObject({
    validHost: 'here',
    originalRequest: { fileContainingSymbol: 'etcdserverpb.Nope' },
  })
  expect(responses[5]).toMatchObject({ allExtensionNumbersResponse: { baseTypeName: 'etcdserverpb.PutRequest' } })
})
