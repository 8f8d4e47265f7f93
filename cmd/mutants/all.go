package main

import "slices"

// mutants is every planted bug.
var mutants = slices.Concat(
	coreMutants,
	deadLetterMutants,
	accessMutants,
	authenticationMutants,
	availabilityMutants,
	memoryMutants,
	mirrorLogMutants,
	httpMutants,
	idleMutants,
	backupMutants,
	storeMutants,
	operatorMutants,
	registryMutants, validationMutants,
	promotionMutants,
	linkSyncMutants,
	remedyMutants,
	remoteMutants,
	restoreMutants,
	storageMutants,
	tieringMutants,
)
