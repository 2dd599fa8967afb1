import { EventEmitter } from 'node:events'
import { running } from '../os/process.ts'
import type { Handle, Process } from '../os/process.ts'
import { Delivery, userProcess } from './event-isolation.ts'
import { replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// If simulated processes share an `EventEmitter`, each listener must run in the process that added it, and only while
// that process can run. So we patch the methods that add and remove listeners, and wrap each listener in a `Delivery`.
//
// Most emitters, such as streams, are private to the process that created them, and their listeners are left alone. An
// emitter counts as shared once a process other than its creator adds a listener or emits an event.
//
// `running` is the `AsyncLocalStorage` that holds the running process. `userProcess` returns that process too, unless
// it is a cluster member: members share no objects.
// `replace(object, name, (original) => replacement)` patches a method.

/**
 * A listener, or a wrapper around one. By Node.js's convention, a wrapper has the original in its field `listener`, and
 * `removeListener(original)` finds it by that field. `once` creates such a wrapper, and passes it to `on`.
 */
type Listener = Original & { listener?: Original }

/** One listener of one process on a shared emitter. As a `Handle`, it is told by `abandon` when the process ends. */
interface Subscription extends Handle {
  readonly process: Process
  readonly event: string
  /** What is registered on the emitter. */
  readonly wrapper: Listener
  /** Stops the deliveries and forgets the subscription. The wrapper must still be removed from the emitter. */
  cancel(): void
}

/** The process that created each emitter. An emitter from outside the simulation has no entry. */
const creators = new WeakMap<object, Process>()
/** Only shared emitters have an entry. */
const subscriptions = new WeakMap<object, Set<Subscription>>()
/** The listeners that `subscribe` has created, which must not be wrapped again. */
const wrappers = new WeakSet<object>()

/** Patches `EventEmitter`, so that listeners on shared emitters run in the process that added them. */
export function isolateEmitters(): void {
  recordCreators()
  wrapAddedListeners()
  cancelRemovedListeners()
  detectEmitsByOtherProcesses()
}

/** Every emitter's constructor calls `EventEmitter.init`. */
function recordCreators(): void {
  replace(
    EventEmitter,
    'init',
    (original) =>
      function (this: EventEmitter, options: unknown) {
        const process = userProcess()
        if (process !== undefined) creators.set(this, process)
        original.call(this, options)
      },
  )
}

function wrapAddedListeners(): void {
  for (const name of ['on', 'addListener', 'prependListener']) {
    replace(
      EventEmitter.prototype,
      name,
      (original) =>
        function (this: EventEmitter, event: string, listener: Listener) {
          const process = userProcess()
          if (process === undefined) return original.call(this, event, listener)

          const isPrivate = creators.get(this) === process && !subscriptions.has(this)
          return original.call(this, event, isPrivate ? listener : subscribe(process, this, event, listener))
        },
    )
  }
}

function cancelRemovedListeners(): void {
  for (const name of ['off', 'removeListener']) {
    replace(
      EventEmitter.prototype,
      name,
      (original) =>
        function (this: EventEmitter, event: string, listener: Listener) {
          // Processes that run the same code may have added the same function. Remove only the caller's own.
          const subscription = [...(subscriptions.get(this) ?? [])].findLast(
            (candidate) =>
              candidate.process === running.getStore() &&
              candidate.event === event &&
              candidate.wrapper.listener === listener,
          )
          subscription?.cancel()
          return original.call(this, event, subscription?.wrapper ?? listener)
        },
    )
  }
}

/**
 * An emitter may look private until someone else emits on it. For example, a process calls a fake's `connect()`, which
 * creates an emitter during that call, and another process later sends a message through it.
 */
function detectEmitsByOtherProcesses(): void {
  replace(
    EventEmitter.prototype,
    'emit',
    (original) =>
      function (this: EventEmitter, ...values: unknown[]) {
        const creator = creators.get(this)
        if (creator !== undefined) {
          const emitting = userProcess()
          const isFromAnotherProcess = emitting !== undefined && emitting !== creator
          if (isFromAnotherProcess) wrapExistingListeners(creator, this, values[0] as string)
        }
        return original.apply(this, values)
      },
  )
}

/** Wraps the listeners for this event that the creator added while the emitter still looked private. */
function wrapExistingListeners(creator: Process, emitter: EventEmitter, event: string): void {
  // Edit Node.js's table of listeners in place. Removing and adding the listeners would emit events of its own.
  const events = Reflect.get(emitter, '_events') as Record<string, Listener | Listener[] | undefined>
  const listeners = events[event]
  if (listeners === undefined) return

  // The table has a single listener as it is, and several in an array.
  const areAllWrapped = [listeners].flat().every((listener) => wrappers.has(listener))
  if (areAllWrapped) return

  // `subscribe` must run in the listener's process, and we are in the emitting one. `running.run` switches over.
  const wrap = (listener: Listener): Listener =>
    running.run(creator, () => subscribe(creator, emitter, event, listener))
  if (Array.isArray(listeners)) Object.assign(listeners, listeners.map(wrap))
  else events[event] = wrap(listeners)
}

/**
 * Returns a wrapper to register in place of the listener. An event passes from the `wrapper` through the `delivery` to
 * the `listener`. These and the `subscription` refer to each other, but only in callbacks that run after all exist.
 */
function subscribe(process: Process, emitter: EventEmitter, event: string, listener: Listener): Listener {
  // An invalid listener is passed on, so that Node.js throws its usual error.
  if (typeof listener !== 'function' || wrappers.has(listener)) return listener

  const emitterSubscriptions = subscriptions.get(emitter) ?? new Set()
  const removeFromEmitter = (): unknown => EventEmitter.prototype.removeListener.call(emitter, event, wrapper)

  // If the program has called `once`, then `listener` is Node.js's own wrapper around the program's function.
  const isOnce = listener.listener !== undefined
  const programsListener = listener.listener ?? listener

  // Step 1 runs at once, in the emitting process. A `once` listener leaves the emitter here, to get no second event.
  const wrapper: Listener = function (...values) {
    if (isOnce) removeFromEmitter()
    return delivery.deliver.apply(this, values)
  }
  wrapper.listener = programsListener

  // Step 2 runs in the listener's process. While that is paused, `delivery` holds the event. Canceling would drop a
  // held event, so a `once` subscription is canceled only here.
  const delivery: Delivery = new Delivery(process, function (...values) {
    if (isOnce) subscription.cancel()
    return listener.apply(this, values)
  })

  // This ties the wrapper to the process, so that it is removed from the emitter when the process ends.
  const subscription: Subscription = {
    process,
    event,
    wrapper,
    description: 'a listener on a shared emitter',
    // As for a timer or a socket, `hasRef` says whether the subscription keeps its process from exiting.
    hasRef: () => isOfAnotherProcess(emitter, process) && emitter.rawListeners(event).includes(wrapper),
    cancel() {
      delivery.isCanceled = true
      emitterSubscriptions.delete(subscription)
      process.handles.delete(subscription)
    },
    abandon() {
      subscription.cancel()
      removeFromEmitter()
    },
  }

  wrappers.add(wrapper)
  emitterSubscriptions.add(subscription)
  subscriptions.set(emitter, emitterSubscriptions)
  process.handles.add(subscription)
  return wrapper
}

/**
 * Whether another simulated process has created the emitter. It then stands for a connection, and a listener on it
 * keeps `process` running. A listener on the process's own emitter, or on a real one such as `stdout`, does not.
 */
function isOfAnotherProcess(emitter: EventEmitter, process: Process): boolean {
  const creator = creators.get(emitter)
  return creator !== undefined && creator !== process
}
