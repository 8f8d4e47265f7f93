package main

import "slices"

// mutants is every planted bug.
var mutants = slices.Concat(
	coreMutants,
	callMutants,
	consoleMutants,
	deadLetterMutants, resendMutants, resetMutants,
	teamMutants,
	decisionMutants,
	delayMutants,
	positionMutants,
	accessMutants,
	authenticationMutants, secretMutants,
	availabilityMutants,
	memoryMutants, idleStateMutants, undeleteMutants,
	mirrorLogMutants,
	expiryMutants,
	httpMutants,
	idleMutants,
	icebergMutants, rewriteMutants,
	previewMutants,
	backupMutants,
	storeMutants, transitMutants,
	operatorMutants,
	registryMutants, validationMutants,
	promotionMutants,
	linkSyncMutants,
	remedyMutants,
	remoteMutants,
	restoreMutants,
	storageMutants, readMutants,
	tieringMutants,
	topicRuleMutants,
	restProxyMutants,
	userGroupMutants,
)
