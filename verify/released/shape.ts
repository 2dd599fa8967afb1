import { isParameterDeclaration, SyntaxKind } from 'typescript/unstable/ast'
import { ElementFlags, SignatureKind, SymbolFlags, TypeFlags } from 'typescript/unstable/sync'
import type { Checker, Signature, Symbol, Type } from 'typescript/unstable/sync'

// The compiler runs in another process, and each question to it is a round trip. A shape asks only what it is asked,
// and only once.

/** A public field or method. */
export interface Member {
  readonly isOptional: boolean
  readonly isAbstract: boolean
  /** Identifies its declaration. A member of a mapped type may have none. */
  readonly declaration: string | undefined
  readonly shape: Shape
}

export interface Parameter {
  readonly name: string
  readonly isRequired: boolean
  readonly shape: Shape
}

/** One overload of a function or a constructor. */
export interface Call {
  readonly parameters: readonly Parameter[]
  /** The type of all further arguments, if it takes any. */
  readonly rest: Parameter | undefined
  /** The constraint of each type parameter. */
  readonly constraints: readonly Shape[]
  /** Undefined for `void`. */
  readonly result: Shape | undefined
}

/** The shapes of one program's types. Each type has one, so they can be compared by identity. */
export class Shapes {
  readonly checker: Checker
  private readonly known = new Map<Type, Shape>()

  constructor(checker: Checker) {
    this.checker = checker
  }

  of(type: Type | undefined): Shape {
    if (type === undefined) throw new Error('the compiler did not return a type')
    const shape = this.known.get(type) ?? new Shape(this, type)
    this.known.set(type, shape)
    return shape
  }

  /** The types of several symbols, in one round trip. */
  ofSymbols(symbols: readonly Symbol[]): (symbol: Symbol) => Shape {
    const types = symbols.length === 0 ? [] : this.checker.getTypeOfSymbol(symbols)
    return (symbol) => this.of(types[symbols.indexOf(symbol)])
  }
}

/** The structure of a type, in the form in which inputs.ts compares a released type with today's. */
export class Shape {
  readonly type: Type
  private readonly shapes: Shapes
  private readonly answers = new Map<string, unknown>()

  constructor(shapes: Shapes, type: Type) {
    this.shapes = shapes
    this.type = type
  }

  private once<Answer>(question: string, ask: (type: Type, checker: Checker) => Answer): Answer {
    if (!this.answers.has(question)) this.answers.set(question, ask(this.type, this.shapes.checker))
    return this.answers.get(question) as Answer
  }

  private all(types: readonly Type[]): readonly Shape[] {
    return types.map((type) => this.shapes.of(type))
  }

  /** The members of a union, or the shape itself. */
  get alternatives(): readonly Shape[] {
    return this.once('alternatives', (type) => (type.isUnionType() ? this.all(type.getTypes()) : [this]))
  }

  /** The members of an intersection, or the shape itself. */
  private get parts(): readonly Shape[] {
    return this.once('parts', (type) => (type.isIntersectionType() ? this.all(type.getTypes()) : [this]))
  }

  get isObject(): boolean {
    return this.parts.some(({ type }) => type.isObjectType())
  }

  get isUndefined(): boolean {
    return (this.type.flags & TypeFlags.Undefined) !== 0
  }

  /** Whether it depends on a type parameter, and so has no structure yet. */
  get isGeneric(): boolean {
    return this.parts.some(({ type }) => (type.flags & TypeFlags.Instantiable) !== 0)
  }

  /** Whether it is the type of a class's instances. */
  get isInstance(): boolean {
    return this.parts.some((part) => part.type.isTypeReference() && part.hasSymbol(SymbolFlags.Class))
  }

  /** Whether it is a tuple, or a class or interface of JavaScript or of a dependency. */
  get isForeign(): boolean {
    const symbol = this.type.getSymbol()
    if (symbol === undefined) return this.type.isTypeReference()
    return this.hasSymbol(SymbolFlags.Class | SymbolFlags.Interface) && isForeign(symbol)
  }

  private hasSymbol(flags: SymbolFlags): boolean {
    return ((this.type.getSymbol()?.flags ?? 0) & flags) !== 0
  }

  /** The name of a class, an interface or one of our type aliases. `Pick` would not say which type this is. */
  get name(): string | undefined {
    const alias = this.type.getAliasSymbol()
    if (alias !== undefined) return isForeign(alias) ? undefined : alias.name
    return this.hasSymbol(SymbolFlags.Class | SymbolFlags.Interface) ? this.type.getSymbol()?.name : undefined
  }

  get typeArguments(): readonly Shape[] {
    return this.once('typeArguments', (type, checker) =>
      this.all(type.isTypeReference() ? checker.getTypeArguments(type) : type.getAliasTypeArguments()),
    )
  }

  /** Most types are those of methods, which have nothing but calls. */
  private get isMethod(): boolean {
    return this.hasSymbol(SymbolFlags.Method)
  }

  get members(): ReadonlyMap<string, Member> {
    return this.once('members', (type, checker) => {
      const symbols = this.isMethod ? [] : checker.getPropertiesOfType(type).filter(isPublic)
      const shapeOf = this.shapes.ofSymbols(symbols)
      // The name of a symbol key ends with a number that depends on the declaration.
      return new Map(symbols.map((symbol) => [symbol.name.replace(/@\d+$/, ''), memberOf(symbol, shapeOf(symbol))]))
    })
  }

  /** The values of its index signatures, by the type of their keys. */
  get indexes(): ReadonlyMap<Type, Shape> {
    return this.once('indexes', (type, checker) => {
      const infos = this.isMethod ? [] : checker.getIndexInfosOfType(type)
      return new Map(infos.map(({ keyType, valueType }) => [keyType, this.shapes.of(valueType)]))
    })
  }

  get calls(): readonly Call[] {
    return this.once('calls', () => this.signatures(SignatureKind.Call))
  }

  get constructors(): readonly Call[] {
    return this.once('constructors', () => (this.isMethod ? [] : this.signatures(SignatureKind.Construct)))
  }

  private signatures(kind: SignatureKind): Call[] {
    return this.shapes.checker.getSignaturesOfType(this.type, kind).map((signature) => callOf(this.shapes, signature))
  }
}

function isForeign({ declarations: [declaration] }: Symbol): boolean {
  return declaration?.path.includes('/node_modules/') === true
}

function isPublic(member: Symbol): boolean {
  if (member.name.includes('#') || member.name === 'prototype') return false
  return !hasModifier(member, SyntaxKind.PrivateKeyword, SyntaxKind.ProtectedKeyword)
}

function hasModifier({ declarations: [declaration] }: Symbol, ...modifiers: readonly SyntaxKind[]): boolean {
  // Resolving a declaration fetches its whole file, and the members of an interface have none of these modifiers.
  if (declaration?.kind === SyntaxKind.PropertySignature || declaration?.kind === SyntaxKind.MethodSignature)
    return false
  return declaration?.resolve()?.forEachChild(({ kind }) => modifiers.includes(kind)) === true
}

function memberOf(symbol: Symbol, shape: Shape): Member {
  const declarations = symbol.declarations.map(({ path, index }) => `${path}:${index}`)
  return {
    isOptional: (symbol.flags & SymbolFlags.Optional) !== 0,
    isAbstract: hasModifier(symbol, SyntaxKind.AbstractKeyword),
    declaration: declarations.length === 0 ? undefined : declarations.join(' '),
    shape,
  }
}

function callOf(shapes: Shapes, signature: Signature): Call {
  const { checker } = shapes
  const symbols = signature.getParameters()
  const shapeOf = shapes.ofSymbols(symbols)
  const declared = symbols.map((symbol) => ({
    name: symbol.name,
    isRequired: isRequired(symbol),
    shape: shapeOf(symbol),
  }))

  const constraints = signature
    .getTypeParameters()
    .map((parameter) => shapes.of(checker.getConstraintOfTypeParameter(parameter) ?? checker.getUnknownType()))

  const returned = shapes.of(checker.getReturnTypeOfSignature(signature))
  const result = (returned.type.flags & TypeFlags.Void) === 0 ? returned : undefined

  const last = signature.hasRestParameter ? declared.pop() : undefined
  const { parameters, rest } = last === undefined ? { parameters: [], rest: undefined } : spread(last)
  return { parameters: [...declared, ...parameters], rest, constraints, result }
}

/** Adapters write `...given: Parameters<Current>`, which is a tuple of ordinary parameters. */
function spread({ name, shape }: Parameter): Pick<Call, 'parameters' | 'rest'> {
  const target = shape.type.isTypeReference() ? shape.type.getTarget() : undefined
  const flags = target?.isTupleType() === true ? target.elementFlags : [ElementFlags.Rest]

  const parameters: Parameter[] = []
  for (const [at, flag] of flags.entries()) {
    const element = { name, isRequired: flag === ElementFlags.Required, shape: shape.typeArguments[at] ?? shape }
    if ((flag & ElementFlags.Variable) !== 0) return { parameters, rest: element }
    parameters.push(element)
  }
  return { parameters, rest: undefined }
}

function isRequired({ valueDeclaration }: Symbol): boolean {
  const node = valueDeclaration?.resolve()
  if (node === undefined || !isParameterDeclaration(node)) return false
  return (node.questionToken ?? node.initializer) === undefined
}
