import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { Descriptors } from '../proto/descriptors.ts'
import { decode, write } from '../proto/codec.ts'
import type { Decoded, Encodable } from '../proto/message-types.ts'
import type { Needs } from './parts.ts'

type Request = Decoded<'grpc.reflection.v1.ServerReflectionRequest'>
type Response = Encodable<'grpc.reflection.v1.ServerReflectionResponse'>

// gRPC status codes.
const notFound = 5
const invalidArgument = 3

/** The API's `.proto` files in the binary form that reflection returns. They are built on the first request. */
let descriptors: Descriptors | undefined

/** One gRPC reflection call, through which tools such as grpcurl discover the API. */
export class ReflectionStream implements StreamHandler {
  private readonly etcd: Needs<'responses'>
  private readonly call: Streaming

  constructor(etcd: Needs<'responses'>, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  message(message: Uint8Array): void {
    const request = decode('grpc.reflection.v1.ServerReflectionRequest', message)
    const out = this.etcd.responses.begin()
    write(out, 'grpc.reflection.v1.ServerReflectionResponse', {
      validHost: request.host,
      originalRequest: request,
      ...responseTo(request),
    })
    // `send` returns false if the client is not reading. Accept no more requests until `writable`.
    if (!this.call.send(out.finish())) this.call.pause()
  }

  writable(): void {
    this.call.resume()
  }

  halfClosed(): void {
    this.call.end()
  }
}

/** A request asks one of five questions, by setting one of its fields. */
function responseTo(request: Request): Response {
  descriptors ??= new Descriptors()
  const { fileByFilename: file, fileContainingSymbol: symbol, allExtensionNumbersOfType: extendedType } = request

  if (request.listServices !== undefined)
    return { listServicesResponse: { service: descriptors.services.map((name) => ({ name })) } }
  if (file !== undefined) return filesOrNotFound(descriptors.file(file), `file not found: ${file}`)
  if (symbol !== undefined) return filesOrNotFound(descriptors.fileWith(symbol), `symbol not found: ${symbol}`)

  // The remaining two questions are about protobuf extensions, of which etcd's API has none. So no file contains one,
  // and the list of a message type's extension numbers is empty.
  if (request.fileContainingExtension !== undefined) return failure(notFound, 'no message has extensions')
  if (extendedType === undefined) return failure(invalidArgument, 'the request is empty')
  if (descriptors.hasMessage(extendedType)) return { allExtensionNumbersResponse: { baseTypeName: extendedType } }
  return failure(notFound, `message type not found: ${extendedType}`)
}

function filesOrNotFound(files: readonly Uint8Array[], notFoundMessage: string): Response {
  return files.length > 0
    ? { fileDescriptorResponse: { fileDescriptorProto: files } }
    : failure(notFound, notFoundMessage)
}

function failure(errorCode: number, errorMessage: string): Response {
  return { errorResponse: { errorCode, errorMessage } }
}
