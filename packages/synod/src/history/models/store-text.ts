import type { Change } from '../history.ts'
import type { StoreCompare, StoreKeyValue, StoreOperation, StoreRequest } from './store-operations.ts'
import type { StoreResponse, StoreResult } from './store-operations.ts'
import type { StoreState } from './store-run.ts'

// Formats the operations and states of the `store` model for the checker's reports.

/** A state's description shows at most this many keys. */
const keysShown = 8

/**
 * Formats an operation with its result, which is undefined if the outcome is unknown. For example, in
 * `get "a" → "a"="1"(2) @5`, the key was last changed at revision 2, and the store was at revision 5.
 */
export function describe(operation: StoreOperation, result: StoreResult | undefined): string {
  const request = describeOperation(operation)
  if (result === undefined || result.type === 'observe') return request
  if (result.type === 'error') return `${request} → ${result.error}`

  const response = result.type === 'compact' ? '' : describeResponse(result)
  return response === '' ? `${request} → @${result.revision}` : `${request} → ${response} @${result.revision}`
}

function describeOperation(operation: StoreOperation): string {
  switch (operation.type) {
    case 'get': {
      const { revision, limit, serializable } = operation
      const options = [
        revision === undefined ? '' : ` at ${revision}`,
        limit === undefined ? '' : ` limit ${limit}`,
        serializable === true ? ' serializable' : '',
      ]
      return `get ${rangeText(operation.key, operation.end)}${options.join('')}`
    }
    case 'put':
      return `put ${quoted(operation.key)} ${quoted(operation.value)}`
    case 'delete':
      return `delete ${rangeText(operation.key, operation.end)}`
    case 'txn': {
      const { compare, success, failure } = operation
      const branch = (requests: readonly StoreRequest[]): string => requests.map(describeOperation).join('; ')
      const condition = compare.map(describeCompare).join(' and ') || 'true'
      return `txn if ${condition} { ${branch(success)} } else { ${branch(failure)} }`
    }
    case 'compact':
      return `compact ${operation.revision}`
    // No client sends `within` or `observe`: the checker creates them. `within` is a write whose outcome is unknown,
    // with the revisions that it may have made.
    case 'within':
      return `${describeOperation(operation.request)} (revision ${operation.revisions.join(' or ')}, if it happened)`
    // `observe` lists revisions that someone has seen, for example through a watch.
    case 'observe': {
      const seen = operation.seen.map(
        ({ revision, changes }) => `@${revision} ${changes.map(describeChange).join(', ')}`,
      )
      return `saw ${seen.join('; ')}`
    }
  }
}

function describeResponse(response: StoreResponse): string {
  switch (response.type) {
    case 'get':
      return response.kvs.map(describeKeyValue).join(' ') || 'nothing'
    case 'put':
      // A put returns nothing but the revision, which `describe` adds.
      return ''
    case 'delete':
      return `${response.deleted} deleted`
    case 'txn':
      return `${response.succeeded ? 'succeeded' : 'failed'} { ${response.responses.map(describeResponse).join('; ')} }`
  }
}

/** Formats a state as its revision, its last compaction and its first few keys. */
export function describeState({ revision, compacted, kvs }: StoreState): string {
  const parts = [`@${revision}`]
  if (compacted > 0) parts.push(`compacted at ${compacted}`)
  parts.push(...kvs.slice(0, keysShown).map(describeKeyValue))
  if (kvs.length > keysShown) parts.push(`… ${kvs.length - keysShown} more`)
  return parts.join(' ')
}

function describeKeyValue({ key, value, modRevision }: StoreKeyValue): string {
  return `${quoted(key)}=${quoted(value)}(${modRevision})`
}

function describeCompare({ target, key, is, operand }: StoreCompare): string {
  return `${target}(${quoted(key)}) ${is} ${JSON.stringify(operand)}`
}

function describeChange(change: Change): string {
  return change.type === 'put' ? `${quoted(change.key)}=${quoted(change.value)}` : `${quoted(change.key)} deleted`
}

/** Formats a single key, or a half-open range. As in etcd, an `end` of `'\0'` means no upper bound. */
function rangeText(key: string, end: string | undefined): string {
  return end === undefined ? quoted(key) : `[${quoted(key)}, ${end === '\0' ? 'end' : quoted(end)})`
}

function quoted(text: string): string {
  return JSON.stringify(text)
}
