import { AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { running } from '../os/process.ts'
import type { Handle, Process } from '../os/process.ts'
import { replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// Simulated processes may share an `EventEmitter` or an `EventTarget`, such as a test's fake of an external service.
// A listener normally runs inside the call that emits the event. So if process A emits, B's listener would run as part
// of A, even if B is paused or has crashed.
//
// To prevent that, we patch the methods that add and remove listeners, and wrap each listener on a shared object in a
// `Delivery`. The first part of this file does so for `EventEmitter`, and the second for `EventTarget`.

/**
 * The running process, if it runs the test's own code. Undefined outside the simulation, and also in a cluster member:
 * members share no objects, so their listeners need no wrapping.
 */
function userProcess(): Process | undefined {
  const process = running.getStore()
  return process?.runsUserCode === true ? process : undefined
}

/** Calls a listener in the process that added it, whichever process emits the event. */
class Delivery {
  /**
   * Set when the process removes the listener. Events that are still waiting for the end of a pause are then dropped.
   */
  isCanceled = false
  /** The function that is registered in place of the listener. */
  readonly deliver: Original

  /** Must be called while `process` is running, because it captures the current asynchronous context. */
  constructor(process: Process, listener: Original) {
    const scope = new AsyncResource('SimulatedListener')
    // Inside `deliver`, `this` is the emitter, so the field is read through this function.
    const isCanceled = (): boolean => this.isCanceled

    this.deliver = function (...values) {
      const call = (): unknown => listener.apply(this, values)

      // The process is paused or has ended. `enter` makes the call when it resumes, or drops it.
      if (!process.canRun) {
        const callUnlessCanceled = (): unknown => isCanceled() || call()
        process.enter(callUnlessCanceled, scope)
        return undefined
      }

      // The process has emitted the event itself.
      if (running.getStore() === process) return call()

      // Another process has emitted the event, so switch to the listener's process for the duration of the call.
      try {
        return scope.runInAsyncScope(call)
      } catch (error) {
        // A simulated `process.exit` throws to unwind the stack. That error must not go on into the emitting process.
        if (process.isAlive) throw error
        return undefined
      }
    }
  }
}

// EventEmitter
//
// Most emitters, such as streams, are private to the process that created them, and their listeners are left alone. An
// emitter counts as shared once a process other than its creator adds a listener or emits an event.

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
          const isShared = process !== undefined && (creators.get(this) !== process || subscriptions.has(this))
          return original.call(this, event, isShared ? subscribe(process, this, event, listener) : listener)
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
          const isFromAnotherProcess = (userProcess() ?? creator) !== creator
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
  if (listeners === undefined || [listeners].flat().every((listener) => wrappers.has(listener))) return

  // `subscribe` must run in the listener's process, and we are in the emitting one.
  const wrap = (listener: Listener): Listener => running.run(creator, subscribe, creator, emitter, event, listener)
  if (Array.isArray(listeners)) Object.assign(listeners, listeners.map(wrap))
  else events[event] = wrap(listeners)
}

/**
 * Returns a wrapper to register in place of the listener. An event then passes from the wrapper through a `Delivery`,
 * which may delay it, to the listener. The wrapper is removed from the emitter when the process ends.
 */
function subscribe(process: Process, emitter: EventEmitter, event: string, listener: Listener): Listener {
  // An invalid listener is passed on, so that Node.js throws its usual error.
  if (typeof listener !== 'function' || wrappers.has(listener)) return listener

  const emitterSubscriptions = subscriptions.get(emitter) ?? new Set()
  const removeFromEmitter = (): unknown => EventEmitter.prototype.removeListener.call(emitter, event, wrapper)

  // If the program has called `once`, then `listener` is Node.js's own wrapper around the program's function.
  const isOnce = listener.listener !== undefined
  const programsListener = listener.listener ?? listener

  // This runs when the event is emitted. A `once` listener leaves the emitter now, so that it gets no second event.
  const wrapper: Listener = function (...values) {
    if (isOnce) removeFromEmitter()
    return delivery.deliver.apply(this, values)
  }
  wrapper.listener = programsListener

  // This runs when the event is delivered, which a pause may delay. Only now is a `once` subscription canceled: doing
  // that earlier would drop the delayed event.
  const delivery: Delivery = new Delivery(process, function (...values) {
    if (isOnce) subscription.cancel()
    return listener.apply(this, values)
  })

  const subscription: Subscription = {
    process,
    event,
    wrapper,
    description: 'a listener on a shared emitter',
    // Whether the listener keeps its process running. It does if another process has created the emitter, which then
    // stands for a connection. It does not on the process's own emitter, or on a real one such as `process.stdout`.
    hasRef: () => {
      const creator = creators.get(emitter)
      const isOfAnotherProcess = creator !== undefined && creator !== process
      return isOfAnotherProcess && emitter.rawListeners(event).includes(wrapper)
    },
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
  subscriptions.set(emitter, emitterSubscriptions.add(subscription))
  process.handles.add(subscription)
  return wrapper
}

// EventTarget
//
// Here we do not tell private objects from shared ones. Every listener that the test's code adds is wrapped.

type EventListener = Original | { handleEvent: Original }
type EventOptions = boolean | { readonly capture?: boolean } | null | undefined
/** Processes that run the same code may add the same function, so each process has its own delivery. */
type Deliveries = Map<Process | undefined, Delivery>

/** All deliveries: by target, then by listener, then by the key from `keyOf`, and finally by process. */
const registered = new WeakMap<object, WeakMap<EventListener, Map<string, Deliveries>>>()

/** An `EventTarget` tells two registrations of one listener apart by their type and their `capture` option. */
function keyOf(type: string, options: EventOptions): string {
  const capture = typeof options === 'object' ? options?.capture : options
  return `${type} ${capture === true}`
}

/**
 * Finds or creates the process's delivery for this listener. An `EventTarget` ignores a function that is added a second
 * time. For that to go on working, the second call must get the same delivery as the first.
 */
function deliveryOf(process: Process, target: object, key: string, listener: EventListener): Delivery {
  const byListener = registered.get(target) ?? new WeakMap<EventListener, Map<string, Deliveries>>()
  const byKey = byListener.get(listener) ?? new Map<string, Deliveries>()
  const byProcess = byKey.get(key) ?? new Map<Process, Delivery>()
  const existing = byProcess.get(process)
  if (existing?.isCanceled === false) return existing

  const delivery = new Delivery(
    process,
    typeof listener === 'function' ? listener : (event) => listener.handleEvent(event),
  )

  byProcess.set(process, delivery)
  byKey.set(key, byProcess)
  byListener.set(listener, byKey)
  registered.set(target, byListener)
  return delivery
}

/** Patches `EventTarget`, and with it `AbortSignal`, so that listeners run in the process that added them. */
export function isolateEventTargets(): void {
  replace(
    EventTarget.prototype,
    'addEventListener',
    (original) =>
      function (this: object, type: string, listener: EventListener, options: EventOptions) {
        const process = userProcess()
        const isFunctionOrObject = Object(listener) === listener
        const isWrapped = process !== undefined && isFunctionOrObject
        const added = isWrapped ? deliveryOf(process, this, keyOf(type, options), listener).deliver : listener
        original.call(this, type, added, options)
      },
  )

  replace(
    EventTarget.prototype,
    'removeEventListener',
    (original) =>
      function (this: object, type: string, listener: EventListener, options: EventOptions) {
        const deliveries = registered.get(this)?.get(listener)?.get(keyOf(type, options))
        const delivery = deliveries?.get(running.getStore())

        if (delivery === undefined) {
          // The caller has no wrapper of its own, so someone else must have added the listener, if anyone. An ordinary
          // `EventTarget` would remove it all the same. So remove the plain listener, and every process's wrapper.
          original.call(this, type, listener, options)
          for (const { deliver } of deliveries?.values() ?? []) original.call(this, type, deliver, options)
        } else {
          delivery.isCanceled = true
          original.call(this, type, delivery.deliver, options)
        }
      },
  )
}
