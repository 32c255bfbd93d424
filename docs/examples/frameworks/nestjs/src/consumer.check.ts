import { isDeepStrictEqual } from 'node:util';
import { Injectable, type INestMicroservice, type OnApplicationBootstrap, type Type } from '@nestjs/common';
import { ApplicationConfig, MetadataScanner, ModulesContainer } from '@nestjs/core';
import { InvalidMessage } from './inbox.js';

/** The names of your pipes, guards, interceptors and pre-request hooks that messages can do without. */
const NOT_NEEDED: string[] = ['LoginGuard'];

const WILDCARD = /(^|\.)[*#](\.|$)/;

type Handler = { pattern: unknown; enhancers: object[] };
type Parameter = { pipes?: object[] };

/** Refuses what the consumer relies on, and the route would skip. */
@Injectable()
export class ConsumerCheck implements OnApplicationBootstrap {
  private readonly handlers: Handler[];

  constructor(modules: ModulesContainer, private readonly config: ApplicationConfig) {
    this.handlers = [...modules.values()]
      .flatMap((module) => [...module.controllers.values()])
      .flatMap((controller) => handlersOf(controller.metatype as Type));
  }

  /** An enhancer that is global, or belongs to a wildcard, can concern any message. So it stops the start. */
  onApplicationBootstrap(): void {
    refuse(globalsOf(this.config));

    const wildcards = this.handlers.filter(({ pattern }) => typeof pattern === 'string' && WILDCARD.test(pattern));
    refuse(wildcards.flatMap((handler) => handler.enhancers));
  }

  /** A microservice has global enhancers of its own, unless it inherits the application's. */
  checkMicroservice(consumer: INestMicroservice): void {
    refuse(globalsOf(Reflect.get(consumer, 'applicationConfig')));
  }

  check(pattern: unknown): void {
    const handlers = this.handlers.filter((handler) => isDeepStrictEqual(handler.pattern, pattern));
    if (handlers.length > 1) {
      throw new InvalidMessage(`several methods handle ${pattern}: merge them`);
    }

    refuse(handlers.flatMap((handler) => handler.enhancers));
  }
}

function globalsOf(config: ApplicationConfig): object[] {
  const scoped = [
    ...config.getGlobalRequestPipes(),
    ...config.getGlobalRequestGuards(),
    ...config.getGlobalRequestInterceptors(),
  ];

  return [
    ...(Reflect.get(config, 'globalPreRequestHooks') ?? []), // older releases have none
    ...config.getGlobalPipes(),
    ...config.getGlobalGuards(),
    ...config.getGlobalInterceptors(),
    ...scoped.map((provider) => provider.metatype!),
  ];
}

function handlersOf(controller: Type): Handler[] {
  return new MetadataScanner().getAllMethodNames(controller.prototype).flatMap((name) => {
    const patterns: unknown[] = Reflect.getMetadata('microservices:pattern', controller.prototype[name]) ?? [];
    return patterns.map((pattern) => ({ pattern, enhancers: enhancersOf(controller, name) }));
  });
}

function enhancersOf(controller: Type, method: string): object[] {
  const declaredOn = (place: object): object[] =>
    ['__pipes__', '__guards__', '__interceptors__'].flatMap((key) => Reflect.getMetadata(key, place) ?? []);
  const parameters = Object.values<Parameter>(Reflect.getMetadata('__routeArguments__', controller, method) ?? {});

  return [
    ...declaredOn(controller),
    ...declaredOn(controller.prototype[method]),
    ...parameters.flatMap((parameter) => parameter.pipes ?? []),
  ];
}

function refuse(enhancers: object[]): void {
  const needed = enhancers
    .map((enhancer) => (typeof enhancer === 'function' ? enhancer.name : enhancer.constructor.name))
    .filter((name) => !NOT_NEEDED.includes(name));

  if (needed.includes('')) {
    throw new InvalidMessage('an unnamed hook would not see the message: give the function a name');
  }
  if (needed.length > 0) {
    const remedy = 'move what messages need into the work, then add the name to NOT_NEEDED';
    throw new InvalidMessage(`${needed.join(', ')} would not see the message: ${remedy}`);
  }
}
