import { isUtf8 } from 'node:buffer'

// A summary has the parts of a request that may appear in the audit log, in warnings and in the load report. This file
// defines it, and turns it into the fields of a log line.

export type Fields = Readonly<Record<string, unknown>>

/** One key, or the keys from `key` up to `rangeEnd`. */
export interface Keys {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

export interface TxnOperation extends Keys {
  readonly type: 'compare' | 'get' | 'put' | 'delete'
}

export interface Summary {
  /** The keys that the request reads or writes. */
  readonly keys?: Keys
  /** The operations of a transaction. */
  readonly operations?: readonly TxnOperation[]
  /** Anything else, as it should appear in the log line. */
  readonly fields?: Fields
  /** Set if this request only reads, although its method can write. */
  readonly isRead?: boolean
}

/** Longer keys and names are truncated, so that no request makes a huge log line. */
export const textLengthMax = 1024
/** For the same reason, a transaction's operations beyond this many are only counted. */
const operationsMax = 256

/** A summary as the fields of a log line. */
export function fieldsOf({ keys, operations, fields }: Summary): Fields {
  const line: Record<string, unknown> = keys === undefined ? {} : { ...keyFields(keys) }
  if (operations !== undefined) {
    line['operations'] = operations.slice(0, operationsMax).map(operationFields)
    if (operations.length > operationsMax) line['operationsOmitted'] = operations.length - operationsMax
  }
  return { ...line, ...fields }
}

function operationFields(operation: TxnOperation): Fields {
  return { type: operation.type, ...keyFields(operation) }
}

export function keyFields({ key, rangeEnd }: Keys): Fields {
  const keyField = bytesField('key', key)
  return rangeEnd.length > 0 ? { ...keyField, ...bytesField('rangeEnd', rangeEnd) } : keyField
}

/** Shows bytes as text if they are UTF-8, and otherwise in base64 under another name, such as `keyBase64`. */
function bytesField(name: string, bytes: Uint8Array): Fields {
  const shown = Buffer.from(bytes.subarray(0, textLengthMax))
  const field = isUtf8(shown) ? { [name]: shown.toString() } : { [`${name}Base64`]: shown.toString('base64') }
  return bytes.length > textLengthMax ? { ...field, truncated: true } : field
}

/** The method as logs show it: KV/Put for the path /etcdserverpb.KV/Put. */
export function methodOf({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf('.') + 1)
}
