import { encode } from './codec.ts'
import { apiEnums, apiMessages, apiMethods } from './interface.ts'
import type { EnumType, Field, Message, Method } from './interface.ts'
import type { Encodable } from './message-types.ts'

/**
 * Describes the API for gRPC reflection, with which tools such as grpcurl discover a server's methods. Reflection
 * returns file descriptors, which are .proto files in encoded form. Synod has no such files, so this class builds one
 * descriptor for each protobuf package from the schema.
 */
export class Descriptors {
  /** The full names of the services, sorted. */
  readonly services: readonly string[]
  private readonly messages: readonly Message[] = apiMessages()
  private readonly methods: readonly Method[] = apiMethods()
  /** The full names of all services, methods, messages and enums. */
  private readonly symbols: ReadonlySet<string>
  /** The encoded descriptors by file name. */
  private readonly files = new Map<string, { readonly bytes: Uint8Array; readonly imports: readonly string[] }>()

  constructor() {
    const { methods } = this
    this.services = unique(methods.map(serviceOf)).toSorted()
    const typeNames = [...this.messages, ...apiEnums].map(({ name }) => name)
    this.symbols = new Set([...this.services, ...methods.map(symbolOf), ...typeNames])

    for (const packageName of unique([...this.symbols].map(packageOf))) {
      const file = this.describePackage(packageName)
      this.files.set(`${packageName}.proto`, { bytes: encode('descriptor.File', file), imports: file.dependency ?? [] })
    }
  }

  /** Returns the file with this name, followed by the files that it depends on. Empty if there is no such file. */
  file(name: string): Uint8Array[] {
    const file = this.files.get(name)
    if (file === undefined) return []

    const imported = file.imports.flatMap((importedName) => this.file(importedName))
    return unique([file.bytes, ...imported])
  }

  /** Like `file`, for the file that defines a service, method, message or enum. */
  fileWith(symbol: string): Uint8Array[] {
    return this.symbols.has(symbol) ? this.file(`${packageOf(symbol)}.proto`) : []
  }

  hasMessage(name: string): boolean {
    return this.messages.some((message) => message.name === name)
  }

  private describePackage(packageName: string): Encodable<'descriptor.File'> {
    const messages = this.messages.filter(({ name }) => scopeOf(name) === packageName)
    const methods = this.methods.filter((method) => packageOf(serviceOf(method)) === packageName)

    // The file imports every other package whose types it uses.
    const fields = messages.flatMap(({ byNumber }) => [...byNumber.values()])
    const fieldTypes = fields.flatMap((field) => typeNameOf(field) ?? [])
    const methodTypes = methods.flatMap(({ request, response }) => [request.name, response.name])
    const usedPackages = unique([...fieldTypes, ...methodTypes].map(packageOf))
    const otherPackages = usedPackages.filter((other) => other !== packageName)

    return {
      name: `${packageName}.proto`,
      package: packageName,
      dependency: otherPackages.map((other) => `${other}.proto`),
      messageType: messages.map(describeMessage),
      enumType: enumsIn(packageName).map(describeEnum),
      service: unique(methods.map(serviceOf)).map((service) => ({
        name: localName(service),
        method: methods.filter((method) => serviceOf(method) === service).map(describeMethod),
      })),
      syntax: 'proto3',
    }
  }
}

/** The values of FieldDescriptorProto.Type and FieldDescriptorProto.Label. */
const typeNumbers = { int64: 3, uint64: 4, int32: 5, bool: 8, string: 9, message: 11, bytes: 12, uint32: 13, enum: 14 }
const labels = { optional: 1, repeated: 3 }

function describeMessage({ name, byNumber }: Message): Encodable<'descriptor.Message'> {
  // `byNumber` has only the fields that etcd has too. Synod's own fields are left out of reflection.
  const fields = [...byNumber.values()]
  const oneofs = unique(fields.flatMap(({ oneof }) => oneof ?? []))
  return {
    name: localName(name),
    field: fields.map((field) => ({
      name: field.name,
      number: field.number,
      label: field.repeated ? labels.repeated : labels.optional,
      type: typeNumbers[field.type.kind],
      typeName: qualifiedTypeNameOf(field),
      oneofIndex: field.oneof === undefined ? undefined : oneofs.indexOf(field.oneof),
      jsonName: field.jsonName,
    })),
    enumType: enumsIn(name).map(describeEnum),
    oneofDecl: oneofs.map((oneof) => ({ name: oneof })),
  }
}

function describeEnum({ name, byName }: EnumType): Encodable<'descriptor.Enum'> {
  const values = [...byName].map(([valueName, number]) => ({ name: valueName, number }))
  return { name: localName(name), value: values }
}

function describeMethod(method: Method): Encodable<'descriptor.Method'> {
  return {
    name: localName(symbolOf(method)),
    inputType: `.${method.request.name}`,
    outputType: `.${method.response.name}`,
    clientStreaming: method.isClientStreaming,
    serverStreaming: method.isServerStreaming,
  }
}

function unique<Item>(items: readonly Item[]): Item[] {
  return [...new Set(items)]
}

function enumsIn(scope: string): EnumType[] {
  return apiEnums.filter(({ name }) => scopeOf(name) === scope)
}

/** In a descriptor, a leading dot marks a type name as fully qualified. */
function qualifiedTypeNameOf(field: Field): string | undefined {
  const name = typeNameOf(field)
  return name === undefined ? undefined : `.${name}`
}

/** The full name of a field's message or enum type, or undefined for a scalar. */
function typeNameOf({ type }: Field): string | undefined {
  if (type.kind === 'message') return type.message().name
  return type.kind === 'enum' ? type.name : undefined
}

/** A method's full name. For the path `/etcdserverpb.KV/Range`, it is `etcdserverpb.KV.Range`. */
function symbolOf({ method: path }: Method): string {
  return path.slice(1).replace('/', '.')
}

function serviceOf(method: Method): string {
  return scopeOf(symbolOf(method))
}

/** Everything before the first name with a capital letter: the package of `etcdserverpb.KV.Range` is `etcdserverpb`. */
function packageOf(symbol: string): string {
  return symbol.replace(/\.[A-Z].*$/, '')
}

/** The package, message or service in which a symbol is defined. */
function scopeOf(symbol: string): string {
  return symbol.slice(0, symbol.lastIndexOf('.'))
}

function localName(symbol: string): string {
  return symbol.slice(symbol.lastIndexOf('.') + 1)
}
